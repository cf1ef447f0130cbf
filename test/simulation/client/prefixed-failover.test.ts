import { testFailover } from "./prefixed-failover.ts";

// The extended suite has every combination.
testFailover("is killed", "with all seeds");
testFailover("hangs", "with one seed");
testFailover("restarts before the failover", "behind a proxy");
