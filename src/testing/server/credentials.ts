import { Code, ConnectError } from "@connectrpc/connect";

/** Throws unless the `authorization` header has one of the tokens. Without `tokens`, authentication is off. */
export function authenticate(tokens: readonly string[] | undefined, authorization: string | undefined): void {
  if (tokens === undefined) {
    return;
  }
  if (authorization === undefined) {
    throw new ConnectError("Authentication credentials are missing", Code.Unauthenticated);
  }
  if (!tokens.some((token) => authorization === `Bearer ${token}`)) {
    throw new ConnectError("Invalid token", Code.Unauthenticated);
  }
}
