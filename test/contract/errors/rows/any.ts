import { Code } from "@connectrpc/connect";
import { prepareCall } from "../calls.ts";
import { allRpcs, type ErrorRow, type Provoke, type RowContext, type Rpc, registryRpcs } from "../row.ts";
import { changed, type Tamper } from "../wire.ts";

// Responses to any call: authentication, authorization and protocol mismatches. The outcome applies to SendMessage.

/** Modifies only the call under test. */
function tampered(tamper: (rpc: Rpc, context: RowContext) => Tamper): Provoke {
  return (context, rpc) => prepareCall(context, rpc, [tamper(rpc, context)]);
}

const header = (set: (headers: Headers, context: RowContext) => void): Provoke =>
  tampered((rpc, context) => changed(rpc, (_, headers) => set(headers, context)));

/** Appends an unknown field, which is serialized unchanged. */
const withField = (no: number, wireType: number, data: () => Uint8Array): Provoke =>
  tampered((rpc) =>
    changed<{ $unknown?: object[] }>(rpc, (message) => (message.$unknown = [{ no, wireType, data: data() }])),
  );

/** Returns the bytes of a length-delimited field, including the length prefix. */
function lengthDelimited(length: number): Uint8Array {
  const prefix: number[] = [];
  for (let rest = length; rest > 0; rest >>>= 7) {
    prefix.push((rest & 0x7f) | (rest > 0x7f ? 0x80 : 0));
  }
  const data = new Uint8Array(prefix.length + length);
  data.set(prefix);
  return data;
}

const rejected = "rejected" as const;
/** The embedded broker supports tokens but not roles. */
const noRoles = "roles are not supported";

/** A send relies on the permission that CreateProducer has checked. */
const authorizedRpcs = allRpcs.filter((rpc) => rpc !== "HealthCheck" && rpc !== "SendMessage");

const noJwt = {
  status: Code.FailedPrecondition,
  message: "JWT support is not enabled",
  error: { code: "UNAUTHENTICATED", outcome: rejected },
  recovery: "none",
  onDemand: "no JWT secret is required",
} as const;

export const anyRows: ErrorRow[] = [
  {
    id: "no-token",
    rpcs: allRpcs,
    when: "the broker requires a token, but none was sent",
    status: Code.Unauthenticated,
    message: "Authentication credentials are missing",
    error: { code: "UNAUTHENTICATED", outcome: rejected },
    recovery: "none",
    setups: ["secure"],
    provoke: header((headers) => headers.delete("authorization")),
  },
  {
    id: "bad-token",
    rpcs: allRpcs,
    when: "the token is invalid or has expired",
    status: Code.Unauthenticated,
    message: "Invalid token",
    error: { code: "UNAUTHENTICATED", outcome: rejected },
    recovery: "none",
    setups: ["secure"],
    provoke: header((headers) => headers.set("authorization", "Bearer of.bad.news")),
  },
  {
    id: "odd-token",
    rpcs: allRpcs,
    when: "the token is not ASCII",
    status: Code.Unauthenticated,
    message: "Authentication metadata is invalid",
    error: { code: "UNAUTHENTICATED", outcome: rejected },
    recovery: "none",
    setups: ["secure"],
    provoke: header((headers) => headers.set("authorization", "Bearer caf\u00e9")),
    onDemand: "tokens are compared as strings",
  },
  {
    id: "no-context",
    rpcs: allRpcs,
    when: "the call was not authenticated",
    status: Code.Unauthenticated,
    message: "Security context missing",
    error: { code: "UNAUTHENTICATED", outcome: rejected },
    recovery: "none",
    embeddedOnlyReason: "every call is authenticated",
    onDemand: "every call is authenticated",
  },
  {
    id: "revoked-token",
    rpcs: allRpcs,
    when: "the token's subject has been revoked",
    status: Code.Unauthenticated,
    message: "Token subject has been revoked",
    error: { code: "UNAUTHENTICATED", outcome: rejected },
    recovery: "none",
    setups: ["secure"],
    provoke: header((headers, { tokens }) => headers.set("authorization", `Bearer ${tokens.revoked}`)),
    onDemand: "tokens are compared as strings",
  },
  {
    id: "no-jwt",
    rpcs: ["HealthCheck"],
    when: "a token was sent, but the broker has no JWT secret",
    ...noJwt,
    setups: ["no-jwt"],
    provoke: prepareCall,
  },
  {
    id: "no-jwt-later",
    rpcs: allRpcs.filter((rpc) => rpc !== "HealthCheck"),
    when: "the broker has restarted without its JWT secret",
    ...noJwt,
    embeddedOnlyReason: "such a broker also rejects the calls that prepare these",
  },
  {
    id: "edge-node",
    rpcs: allRpcs.filter((rpc) => rpc !== "HealthCheck" && !registryRpcs.some((other) => other === rpc)),
    when: "the address is that of an edge node",
    status: Code.FailedPrecondition,
    message: "edge nodes ingest MQTT only: publish over MQTT, and produce or consume on the Danube cluster",
    error: { code: "UNSUPPORTED", outcome: rejected },
    recovery: "none",
    embeddedOnlyReason: "no setup has an edge node",
    onDemand: "edge nodes are not emulated",
  },
  {
    id: "not-allowed",
    rpcs: authorizedRpcs,
    when: "the token's roles do not permit the call",
    status: Code.PermissionDenied,
    message: "no binding grants … service_account:…",
    error: { code: "PERMISSION_DENIED", outcome: rejected },
    recovery: "none",
    setups: ["secure"],
    provoke: header((headers, { tokens }) => headers.set("authorization", `Bearer ${tokens.nothing}`)),
    onDemand: noRoles,
  },
  {
    id: "roles-unread",
    // Ack failures are not classified, and the client's probe for consumer ID 0 would use up a stream's fault.
    rpcs: authorizedRpcs.filter((rpc) => rpc !== "Ack" && rpc !== "ReceiveMessages"),
    when: "the broker cannot read the role definitions",
    status: Code.PermissionDenied,
    message: "authorization check failed: …",
    error: { code: "UNAVAILABLE" },
    recovery: "few",
    embeddedOnlyReason: "roles are read from memory",
    onDemand: noRoles,
  },
  {
    id: "too-large",
    rpcs: allRpcs,
    when: "the request exceeds 4 MiB",
    status: Code.OutOfRange,
    message: "Error, decoded message length too large: found … bytes, the limit is: 4194304 bytes",
    error: { code: "MESSAGE_TOO_LARGE", outcome: rejected },
    recovery: "none",
    provoke: withField(1_000, 2, () => lengthDelimited(5_000_000)),
    onDemand: "only message size is limited, and the client checks that first",
  },
  {
    id: "garbled",
    rpcs: allRpcs,
    when: "the broker cannot decode the request (version mismatch)",
    status: Code.Internal,
    message: "failed to decode Protobuf message: …",
    error: { code: "PROTOCOL", outcome: rejected },
    recovery: "none",
    provoke: withField(0, 0, () => new Uint8Array([0])),
    onDemand: "a different gRPC library is used",
  },
  {
    id: "unimplemented",
    rpcs: allRpcs,
    when: "the broker does not implement the RPC (version mismatch)",
    status: Code.Unimplemented,
    message: "",
    error: { code: "UNSUPPORTED", outcome: rejected },
    recovery: "none",
    provoke: tampered((rpc) => ({ rpc, method: "NoSuchMethod" })),
    onDemand: "a different gRPC library is used",
  },
];
