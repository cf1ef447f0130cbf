import { adminCases } from "./admin.ts";
import { bufferReuseCases, interceptedBufferReuseCases } from "./buffer-reuse.ts";
import { cases } from "./cases.ts";
import { clusterCases } from "./cluster.ts";
import { acknowledgementCases } from "./consumers/acknowledgements.ts";
import { closeCases } from "./consumers/close.ts";
import { deadLetterCases } from "./consumers/dead-letters.ts";
import { firstDeployCases } from "./consumers/first-deploy.ts";
import { keySharedCases } from "./consumers/key-shared.ts";
import { moveCases } from "./consumers/moves.ts";
import { subscribedPartitionCases } from "./consumers/partitions.ts";
import { plainCallCases } from "./consumers/plain-calls.ts";
import { positionCases } from "./consumers/positions.ts";
import { redeliveryCases } from "./consumers/redelivery.ts";
import { subscriptionCases } from "./consumers/subscriptions.ts";
import { taskCases } from "./consumers/tasks.ts";
import { windowCases } from "./consumers/window.ts";
import type { Case } from "./fixture.ts";
import { provisioningCases } from "./provisioning.ts";

/** The cases for Node, Deno and Bun. */
export const allCases: readonly Case[] = [
  ...cases,
  ...subscriptionCases,
  ...acknowledgementCases,
  ...deadLetterCases,
  ...redeliveryCases,
  ...moveCases,
  ...subscribedPartitionCases,
  ...keySharedCases,
  ...closeCases,
  ...positionCases,
  ...taskCases,
  ...windowCases,
  ...plainCallCases,
  ...firstDeployCases,
  ...provisioningCases,
  ...adminCases,
  ...bufferReuseCases,
  ...interceptedBufferReuseCases,
];

/**
 * Whether a case may run beside others, so that their waits for new topics overlap. The cluster cases check the
 * distribution of topics, which concurrent creations would distort. In a first deploy, a replica waits only seconds for
 * another one's subscriptions, which the load of other cases could outlast.
 */
export function isConcurrent(name: string): boolean {
  return ![...clusterCases, ...firstDeployCases].some((testCase) => testCase.name === name);
}

/**
 * The cases for every runtime. The admin entry point requires Node, Deno or Bun, and browsers and edge runtimes reach
 * the brokers through a proxy.
 */
export const portableCases: readonly Case[] = allCases.filter(
  ({ needsAdmin, knowsBrokers }) => !needsAdmin && !knowsBrokers,
);
