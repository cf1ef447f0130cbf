import { DanubeError } from "@danube-messaging/client";

type CheckArguments = (form: string, count: number, args: IArguments) => void;

/** The key under which the client shares its rule, which is not a part of its API. */
const checkArgumentsKey = Symbol.for("@danube-messaging/client/check-arguments");

/** Throws if a call of the method that takes `count` arguments would ignore one. `form` shows the right call. */
export function checkArguments(form: string, count: number, args: IArguments): void {
  (Reflect.get(DanubeError, checkArgumentsKey) as CheckArguments | undefined)?.(form, count, args);
}
