import { testFailover } from "./prefixed-failover.ts";

// The extended suite has every combination.
testFailover("hangs", "with one seed");
