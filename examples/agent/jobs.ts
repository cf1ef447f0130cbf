// Types and topics shared by the worker and the server.
import process from "node:process";

export interface Job {
  id: string;
  question: string;
}

export interface Progress {
  id: string;
  /** The results of all steps so far, which makes duplicate reports harmless. */
  notes: string[];
  steps: number;
}

export const brokers: string = process.env["DANUBE_URL"] ?? "http://127.0.0.1:6650";
export const jobs = "/default/agent-jobs";
export const progress = "/default/agent-progress";
