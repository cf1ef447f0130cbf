import { expect } from "vitest";
import type { Danube, DanubeError } from "../../../src/entries/main.ts";
import type { Fault } from "../../../src/entries/testing.ts";
import { attribute } from "../../../src/wire/attributes.ts";
import { createDraft, type Draft } from "./draft.ts";
import { type Clause, isExempt } from "./exemptions.ts";
import { type Path, paths, type Stored } from "./paths.ts";
import type { World } from "./world.ts";

export type Failure = Pick<DanubeError, "code" | "outcome" | "message">;

/** One path in one world, ready for the call that a promise is about. */
export interface Cell {
  readonly world: World;
  /** The client that makes the call. */
  readonly danube: Danube;
  readonly draft: Draft;
  readonly isFirstCall: boolean;
  isExempt(clause: Clause): boolean;
  /** Makes the call, with a service that replies to requests. */
  call(): Promise<unknown>;
  /** Makes the call without that service, and expects it to fail. */
  failingCall(): Promise<Failure>;
  /** Injects a fault into the RPC of the path. */
  fault(fault: Omit<Fault, "rpc">): void;
  close(timeoutMs?: number): Promise<void>;
  /** Closes the client, and expects that the broker has this many unchanged copies of the draft, and nothing else. */
  expectStored(count: number): Promise<void>;
}

export interface CellOptions {
  readonly pathName: string;
  readonly isFirstCall: boolean;
  readonly paddingBytes?: number | undefined;
}

export async function openCell(world: World, { pathName, isFirstCall, paddingBytes }: CellOptions): Promise<Cell> {
  const { broker, topic } = world;
  const path = paths[pathName] as Path;
  const { rpc = "SendMessage", carries = ["text", "key", "attributes"] } = path;
  await broker.createTopic(topic);
  const sender = await path.open(world, world.danube);
  const withService = createService(world);
  if (!isFirstCall) {
    const earlier = createDraft(world, "earlier");
    await sender.prepare?.(earlier);
    await withService(sender.call(earlier));
  }
  const draft = createDraft(world, "original", paddingBytes);
  const original = { text: JSON.stringify(draft.value), key: "original", attributes: { tenant: "original" } };
  await sender.prepare?.(draft);
  const close = (timeoutMs?: number) => sender.client?.close() ?? world.danube.close({ timeoutMs });

  return {
    world,
    danube: sender.client?.unwrap() ?? world.danube,
    draft,
    isFirstCall,
    close,
    isExempt: (clause) => isExempt(pathName, clause),
    call: () => withService(sender.call(draft)),
    failingCall: () =>
      sender.call(draft).then(
        () => expect.unreachable("the call succeeded"),
        (failure) => failure,
      ),
    fault: (fault) => void broker.fault({ rpc, ...fault }),
    async expectStored(count) {
      await close();
      const stored: Stored[] = (await path.stored?.(world)) ?? broker.messages(topic);
      const expected = Object.fromEntries(carries.map((part) => [part, original[part]]));
      expect(stored.filter(({ text }) => !text?.includes("earlier"))).toMatchObject(Array(count).fill(expected));
    },
  };
}

/** Returns a function that replies to the topic's requests until `call` has settled. */
function createService({ broker, topic, sleep }: World): (call: Promise<unknown>) => Promise<unknown> {
  let served = 0;
  return async (call) => {
    const settled = Promise.allSettled([call]);
    while (!(await Promise.race([settled, sleep(100)]))) {
      for (const { attributes } of broker.messages(topic).slice(served)) {
        const { [attribute.replyTo]: replyTopic, [attribute.correlation]: id = "" } = attributes;
        served++;
        if (replyTopic) {
          await broker.publish(replyTopic, "1", { attributes: { [attribute.correlation]: id } });
        }
      }
    }
    return call;
  };
}
