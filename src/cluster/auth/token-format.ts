const prefix = "Bearer ";

/**
 * The format of the `authorization` header. Danube 0.11 or later requires the `Bearer` prefix, while 0.10 and earlier
 * treat the whole header as the token. There is no negotiation: a rejected call tries the other format. Other calls
 * follow only once that format is accepted, because a gateway may reject it with any status.
 */
export interface TokenFormat {
  header(token: string): string;
  /** Makes later calls use the format of `header`. */
  onAccepted(header: string): void;
  /** Returns a rejected header in the other format, unless the rejection's `message` is no reason to try that. */
  alternativeTo(header: string, message: string): string | undefined;
}

export function createTokenFormat({ bare }: { bare: boolean }): TokenFormat {
  let isBare = bare;
  let isConfirmed = false;
  return {
    header: (token) => (isBare ? token : prefix + token),
    onAccepted(header) {
      isBare = !hasBearerPrefix(header);
      isConfirmed = true;
    },
    alternativeTo(header, message) {
      if (!hasBearerPrefix(header)) {
        return prefix + header;
      }
      // A gateway may take a bare token for no token, and accept some calls as anonymous.
      return isConfirmed && !isBare && !mayBeWrongFormat(message) ? undefined : header.slice(prefix.length);
    },
  };
}

export function hasBearerPrefix(header: string): boolean {
  return header.startsWith(prefix);
}

/** Whether a rejection has the message with which brokers respond to the wrong format. */
export function mayBeWrongFormat(message: string): boolean {
  return /invalid token/i.test(message);
}
