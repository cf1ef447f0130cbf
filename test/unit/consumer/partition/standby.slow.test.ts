import { testStandby } from "./standby-cases.ts";

testStandby([2, 3, 4, 5, 6, 7, 8, 9, 10]);
