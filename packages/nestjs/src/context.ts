import type { HandlerContext, Message } from "@danube-messaging/client";
import { BaseRpcContext } from "@nestjs/microservices";

/** The handler context that `@Ctx()` injects. */
export class DanubeContext extends BaseRpcContext<[Message<unknown>, HandlerContext, string]> {
  /** The message being handled. */
  readonly message: Message<unknown> = this.args[0];
  /** Aborts when the handler should stop, for example because it timed out. */
  readonly signal: AbortSignal = this.args[1].signal;
  /** Saves the handler's progress, so that processing can resume if the message is redelivered. */
  readonly checkpoint: HandlerContext["checkpoint"] = this.args[1].checkpoint;

  /** Returns the handler's pattern. An object pattern is returned as JSON. */
  getPattern(): string {
    return this.args[2];
  }

  /** Returns the attributes set by the sender or its dispatch hook, or `undefined` if there are none. */
  getMetadata(): Record<string, string> | undefined {
    const own = Object.entries(this.message.attributes).filter(([name]) => !/^x-(danube|nest)-/.test(name));
    return own.length > 0 ? Object.fromEntries(own) : undefined;
  }
}
