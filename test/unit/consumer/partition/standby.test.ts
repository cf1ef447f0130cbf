import { testStandby } from "./standby-cases.ts";

testStandby([1]);
