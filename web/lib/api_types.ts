// Types of the HTTP API, derived from its OpenAPI document (dev/api-types). Only the type checker reads this file.

import type { Operations } from "../operations.js";

declare global {
  /** What the user has entered, by the names of the fields (forms.js). */
  type FormValues = Record<string, any>;

  namespace Api {
    type Operation = keyof Operations;
    /** Arguments that are undefined or null are not sent. */
    type Args<Name extends Operation> = Name extends unknown ? { [Key in keyof Operations[Name]["args"]]?: Operations[Name]["args"][Key] | null } : never;
    type Result<Name extends Operation> = Operations[Name]["result"];
    type Element<List> = List extends (infer Item)[] ? Item : never;
    /** An element of a list in a result. */
    type Row<Name extends Operation, Key extends keyof Result<Name>> = Element<Result<Name>[Key]>;
    /** An operation with its arguments. */
    type Call = { [Name in Operation]: [Name, Args<Name>] }[Operation];
    /** What any result may have. */
    type Remarks = { notes?: string[]; incomplete?: string[]; silent?: string[]; one_zone?: boolean };
    /** A progress event. Which members it has depends on the operation. */
    type Progress = Partial<{ what: string; bodies: number; bytes: number; total: number; done: number; of: number; passwords: Row<"apply", "passwords">[] }>;

    type User = Result<"user show">;
    type ListedUser = Row<"user list", "users">;
    type Leaver = User & Required<Pick<User, "leaver">>;
    type Domain = Result<"domain show">;
    type Health = Result<"cluster health">;
    type Member = Row<"cluster health", "members">;
    type Setting = Row<"settings list", "settings">;
    /** Without `csv`. */
    type Uptime = Required<Result<"uptime">>;
  }
}
