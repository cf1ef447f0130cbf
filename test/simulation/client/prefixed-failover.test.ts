import { testFailover } from "./prefixed-failover.ts";

// The other combinations are in prefixed-failover.slow.test.ts.
testFailover("hangs", "with one seed");
