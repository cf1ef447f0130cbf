// gRPC status codes, named as in Connect, for use with `import * as Code`. They are not imported from Connect, because
// most callers do not otherwise depend on it. They are separate constants so that bundlers can inline them.

export const Canceled = 1;
export const Unknown = 2;
export const InvalidArgument = 3;
export const DeadlineExceeded = 4;
export const NotFound = 5;
export const AlreadyExists = 6;
export const PermissionDenied = 7;
export const ResourceExhausted = 8;
export const FailedPrecondition = 9;
export const Aborted = 10;
export const OutOfRange = 11;
export const Unimplemented = 12;
export const Internal = 13;
export const Unavailable = 14;
export const DataLoss = 15;
export const Unauthenticated = 16;
