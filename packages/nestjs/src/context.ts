import type { HandlerContext, Message } from "@danube-messaging/client";
import { BaseRpcContext } from "@nestjs/microservices";

/** What `@Ctx()` gives. */
export class DanubeContext extends BaseRpcContext<[Message<unknown>, HandlerContext, string]> {
  readonly message: Message<unknown> = this.args[0];
  readonly signal: AbortSignal = this.args[1].signal;
  readonly checkpoint: HandlerContext["checkpoint"] = this.args[1].checkpoint;

  getPattern(): string {
    return this.args[2];
  }

  /** The attributes that the sender or its dispatch hook has set, if there are any. */
  getMetadata(): Record<string, string> | undefined {
    const own = Object.entries(this.message.attributes).filter(([name]) => !/^x-(danube|nest)-/.test(name));
    return own.length > 0 ? Object.fromEntries(own) : undefined;
  }
}
