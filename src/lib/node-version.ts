// The Node entry points import this first, so that an unsupported version fails with a clear error.
const { process } = globalThis as { process?: { versions?: { node?: string } } };
const version = process?.versions?.node;
if (version !== undefined && Number.parseInt(version, 10) < 20) {
  throw new Error(`@danube-messaging/client requires Node 20 or later; found Node ${version}`);
}

export {};
