/**
 * Internal metadata about an error or a warning, so that no code depends on the wording of a message. It is kept out of
 * the public types and of JSON.
 */
export interface ErrorDetails {
  /** The options that the message mentions, each as `"name"`. The CLI shows its flags instead. */
  readonly options?: readonly string[];
  /** A part of the message that only programmers can act on. The CLI omits it. */
  readonly apiHint?: string;
  /** The rejected value of `topic`. */
  readonly invalidTopic?: string;
  /** The topic does not exist, and the operation cannot create it. */
  readonly isTopicMissing?: true;
  /** The subscription may receive nothing more after a failover, and should be replaced. */
  readonly isStranded?: true;
  /** The operation that timed out. */
  readonly timeout?: { readonly operation: TopicOperation; readonly ms: number };
  /** The URL to which no connection could be opened. */
  readonly unreachableUrl?: string;
  /** The status of an HTTP response that was not gRPC. */
  readonly httpStatus?: number;
  /** The error code of an RST_STREAM frame. */
  readonly resetCode?: number | undefined;
}

export interface TopicOperation {
  readonly name: "createProducer" | "subscribe";
  readonly topic: string;
}

const detailsByError = new WeakMap<object, ErrorDetails>();

export function withDetails<E extends object>(error: E, details: ErrorDetails | undefined): E {
  if (details) {
    detailsByError.set(error, details);
  }
  return error;
}

/** The details of `error` itself, without those of its causes. */
export function detailsOf(error: unknown): ErrorDetails {
  return detailsByError.get(error as object) ?? {};
}

/** A `TypeError` whose message starts with the option's name. `related`: other options that `problem` mentions. */
export function optionError(option: string, problem: string, ...related: string[]): TypeError {
  return withDetails(new TypeError(`"${option}" ${problem}`), { options: [option, ...related] });
}
