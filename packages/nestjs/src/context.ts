import type { HandlerContext, Message } from "@danube-messaging/client";
import { BaseRpcContext } from "@nestjs/microservices";
import { checkArguments } from "./arguments.ts";

/** The handler context that `@Ctx()` injects. */
export class DanubeContext extends BaseRpcContext<[Message<unknown>, HandlerContext, string]> {
  /** The message being handled. */
  readonly message: Message<unknown> = this.args[0];
  /** Saves the handler's progress. If the message is redelivered, the handler can resume from the saved value. */
  readonly checkpoint: HandlerContext["checkpoint"] = this.args[1].checkpoint;

  /**
   * A signal that aborts when the handler should stop, for example when the handler times out. If the handler has read
   * it and returns after it has aborted, the message is redelivered.
   */
  get signal(): AbortSignal {
    return this.args[1].signal;
  }

  /** Returns the pattern that the handler is registered for. An object pattern is returned as a JSON string. */
  getPattern(): string {
    checkArguments("getPattern()", 0, arguments);
    return this.args[2];
  }

  /**
   * Returns the message attributes, or `undefined` if there are none. The result includes metadata that the sender's
   * NestJS dispatch hook added. It excludes internal attributes, whose names start with `x-danube-` or `x-nest-`.
   */
  getMetadata(): Record<string, string> | undefined {
    checkArguments("getMetadata()", 0, arguments);
    const entries = Object.entries(this.message.attributes).filter(([name]) => !/^x-(danube|nest)-/.test(name));
    return entries.length > 0 ? Object.fromEntries(entries) : undefined;
  }
}
