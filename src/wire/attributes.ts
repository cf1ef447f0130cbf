/** The attributes for long-running jobs and requests. Brokers and other clients use the same names. */
export const attribute = {
  /** Milliseconds since 1970. */
  deadline: "x-danube-deadline-ms",
  root: "x-danube-root-msg-id",
  parent: "x-danube-parent-msg-id",
  checkpoint: "x-danube-checkpoint-b64",
  correlation: "x-danube-correlation-id",
  replyTo: "x-danube-reply-to",
  /** Of a request. Other clients would take an error for the answer. */
  acceptsError: "x-danube-js-accepts-error",
  error: "x-danube-js-error",
} as const;
