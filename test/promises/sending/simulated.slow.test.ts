import { environments } from "./environments.ts";
import { testTable } from "./table.ts";

for (const [offset, environment] of environments.filter(({ hasRealSockets }) => !hasRealSockets).entries()) {
  testTable(environment, { step: 7, offset });
}
