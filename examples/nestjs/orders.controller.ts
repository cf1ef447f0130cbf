import { setTimeout as sleep } from "node:timers/promises";
import { type DanubeContext, DanubeRecord, DanubeServer } from "@danube-messaging/nestjs";
import { Controller, Inject, Logger } from "@nestjs/common";
import { type ClientProxy, Ctx, EventPattern, MessagePattern, Payload, RpcException } from "@nestjs/microservices";
import { type HealthCheckResult, HealthCheckService } from "@nestjs/terminus";
import { lastValueFrom } from "rxjs";

const prices = new Map([["tea", 3]]);

@Controller()
export class OrdersController {
  private readonly logger = new Logger(OrdersController.name);

  constructor(
    @Inject("DANUBE") private readonly client: ClientProxy,
    @Inject(DanubeServer) private readonly server: DanubeServer,
    @Inject(HealthCheckService) private readonly health: HealthCheckService,
  ) {}

  @MessagePattern({ cmd: "price" })
  price(@Payload() item: string): number {
    const price = prices.get(item);
    if (price === undefined) {
      throw new RpcException(`item ${item} not found`);
    }
    return price;
  }

  @EventPattern<string>("order.created", { danube: { retries: 2, deadLetter: "/default/failed-orders" } })
  async bill(@Payload("item") item: string, @Ctx() { message, signal }: DanubeContext): Promise<void> {
    const total = await lastValueFrom(this.client.send<number>({ cmd: "price" }, item));
    this.logger.log(`billing ${item}`);
    // Simulates a call to a payment provider.
    await sleep(500, undefined, { signal });
    // An order can be handled twice, so its invoice gets an ID that is derived from the order's.
    const options = { key: message.key, deduplicationId: `invoice-${message.id}` };
    await lastValueFrom(this.client.emit("invoices", new DanubeRecord({ item, total }, options)));
  }

  /** With an HTTP server, this would be a `@Get()`. */
  @MessagePattern("health")
  check(): Promise<HealthCheckResult> {
    return this.health.check([() => this.server.health()]);
  }
}
