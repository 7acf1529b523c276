// Types of JMAP (RFC 8620, RFC 8621) and of the extensions in docs/guide/jmap.md. Only the type checker reads this file.

type ById<T> = Record<string, T>;
/** Its values are always true. */
type Flags = Record<string, boolean>;
type Operator<Condition> = { operator: "AND" | "OR" | "NOT"; conditions: FilterOf<Condition>[] } & { [Key in keyof Condition]?: never };
type FilterOf<Condition> = Partial<Condition> | Operator<Condition>;
type BodyOptions = Partial<{
  bodyProperties: readonly (keyof Jmap.BodyPart)[]; maxBodyValueBytes: number;
  fetchTextBodyValues: boolean; fetchHTMLBodyValues: boolean; fetchAllBodyValues: boolean;
}>;

/** An object has only the properties that the arguments ask for. */
type Requested<T, Given, Always = "id"> = Given extends { properties: readonly (infer Key)[] } ? Pick<T, (Key | Always) & keyof T> : T;

interface GetMethod<T, Given, Extra = unknown> {
  args: { ids?: string[] | null; "#ids"?: Jmap.Reference; properties?: readonly (keyof T)[] } & Extra;
  result: { state: string; list: Requested<T, Given>[]; notFound: string[] };
}

interface SetMethod<New, Patch = Partial<New>, Extra = unknown> {
  args: { ifInState?: string; create?: ById<New>; update?: ById<Patch>; destroy?: string[] } & Extra;
  result: Jmap.SetResult;
}

interface QueryMethod<Condition, Sort, Extra = unknown> {
  args: { filter?: FilterOf<Condition>; sort?: { property: Sort; isAscending?: boolean }[]; position?: number; limit?: number; calculateTotal?: boolean } & Extra;
  result: { queryState: string; ids: string[]; position: number; total?: number; limit?: number };
}

/** The methods that webmail calls. `Given` is the arguments of one call. */
interface Methods<Given = unknown> {
  "Blob/copy": {
    args: { fromAccountId: string; blobIds: string[] };
    result: { copied: ById<string> | null; notCopied: ById<Jmap.SetError> | null };
  };
  "Email/get": GetMethod<Jmap.Email, Given, BodyOptions>;
  "Email/parse": {
    args: { blobIds: string[]; properties: readonly (keyof Jmap.Email)[] } & BodyOptions;
    result: { parsed: ById<Requested<Jmap.Email, Given, never>> | null; notParsable: string[] | null; notFound: string[] | null };
  };
  "Email/query": QueryMethod<Jmap.EmailCondition, Jmap.EmailSort, { collapseThreads?: boolean }>;
  "Email/set": SetMethod<Jmap.NewEmail, Jmap.EmailPatch>;
  "Email/unsubscribe": { args: { id: string }; result: unknown };
  "EmailSubmission/get": GetMethod<Jmap.Submission, Given>;
  "EmailSubmission/query": QueryMethod<{ emailIds: string[]; undoStatus: Jmap.Submission["undoStatus"] }, "sentAt">;
  "EmailSubmission/set": SetMethod<Jmap.NewSubmission, { undoStatus: "canceled" }, { onSuccessUpdateEmail?: ById<Jmap.EmailPatch> }>;
  "Identity/get": GetMethod<Jmap.Identity, Given>;
  "Identity/set": SetMethod<Partial<Jmap.Identity>>;
  "Mailbox/changes": {
    args: { sinceState: string };
    result: { newState: string; hasMoreChanges: boolean; created: string[]; updated: string[]; destroyed: string[] };
  };
  "Mailbox/get": GetMethod<Jmap.Mailbox, Given>;
  "Mailbox/set": SetMethod<Partial<Jmap.Mailbox> & { name: string }, Partial<Jmap.Mailbox>, { onDestroyRemoveEmails?: boolean }>;
  "Preferences/get": { args: unknown; result: { values: Record<string, unknown> } };
  "Preferences/set": { args: { values: Record<string, unknown> }; result: unknown };
  "Principal/get": GetMethod<Jmap.Principal, Given>;
  "Principal/query": QueryMethod<Record<"name" | "email" | "text" | "type", string>, never>;
  "PushSubscription/get": GetMethod<Jmap.PushSubscription, Given>;
  "PushSubscription/set": SetMethod<{ deviceClientId: string; url: string; keys?: Record<string, string>; types?: string[] }, { verificationCode: string }>;
  "SearchSnippet/get": { args: { filter: Jmap.Filter; "#emailIds": Jmap.Reference }; result: { list: Jmap.Snippet[] } };
  "Thread/get": GetMethod<Jmap.Thread, Given, { sample?: number; inMailbox?: string; inMailboxOtherThan?: string[] }>;
}

type Member<T, Key> = T extends unknown ? Key extends keyof T ? T[Key] : never : never;
/** Refuses, at any depth, the members that `Allowed` lacks. TypeScript does not do that for an argument whose type it infers. */
type Exact<Given, Allowed> =
  unknown extends Allowed ? unknown :
  [Allowed] extends [never] ? undefined :
  Given extends readonly (infer Item)[] ? readonly Exact<Item, Member<Allowed, number>>[] :
  Given extends object ? { [Key in keyof Given]: string extends Key ? ExactValue<Given[Key], Allowed> : Exact<Given[Key], Member<Allowed, Key>> } :
  Given;
/** The value under a computed key. */
type ExactValue<Given, Allowed> = string extends keyof NonNullable<Allowed> ? Exact<Given, Member<Allowed, string>> : unknown;

declare global {
  namespace Jmap {
    type Method = keyof Methods;
    type Args<Name extends Method> = { accountId?: string } & Methods[Name]["args"];
    type Result<Name extends Method, Given = unknown> = Methods<Given>[Name]["result"];
    type Call<Names extends Method = Method> = { [Name in Method]: [name: Name, args: Args<Name>] }[Names];
    type ExactArgs<Name extends Method, Given> = Given & NoInfer<Exact<Given, Args<Name>>>;
    type ExactCalls<Calls extends Call[]> = Calls & NoInfer<{ [I in keyof Calls]: ExactCall<Calls[I]> }>;
    type ExactCall<C> = C extends Call ? [C[0], Exact<C[1], Args<C[0]>>] : never;
    type ResultOf<C> = C extends Call ? Result<C[0], C[1]> : never;
    /** A submission may be followed by the result of an implicit Email/set. */
    type Results<Calls extends Call[]> =
      [...{ [I in keyof Calls]: ResultOf<Calls[I]> }, ...("EmailSubmission/set" extends Calls[number][0] ? [SetResult?] : [])];
    type Reference = { resultOf: string; name: Method; path: string };
    type Response = { sessionState: string; methodResponses: [name: Method | "error", result: unknown, callId: string][] };

    type MethodError = { type: string; description?: string };
    type SetError = MethodError & Partial<{ properties: string[]; existingId: string; notFound: string[]; invalidRecipients: string[]; maxRecipients: number }>;
    interface SetResult {
      created?: ById<{ id: string }> | null;
      updated?: ById<object | null> | null;
      destroyed?: string[] | null;
      notCreated?: ById<SetError> | null;
      notUpdated?: ById<SetError> | null;
      notDestroyed?: ById<SetError> | null;
    }

    interface Session {
      capabilities: {
        "urn:ietf:params:jmap:core": { maxObjectsInSet: number };
        "urn:ietf:params:jmap:webpush-vapid"?: { applicationServerKey: string };
      };
      accounts: ById<Account>;
      primaryAccounts: { "urn:ietf:params:jmap:mail": string; "urn:ietf:params:jmap:principals"?: string };
      apiUrl: string;
      downloadUrl: string;
      uploadUrl: string;
      eventSourceUrl: string;
      state: string;
    }

    interface Account {
      name: string;
      isPersonal: boolean;
      accountCapabilities: {
        "urn:ietf:params:jmap:mail": { maxSizeAttachmentsPerEmail: number; mayCreateTopLevelMailbox: boolean };
        /** Only of the user's own account. */
        "urn:ietf:params:jmap:submission": { maxDelayedSend: number };
      };
    }

    interface Mailbox extends Record<"sortOrder" | "totalEmails" | "unreadEmails" | "totalThreads" | "unreadThreads", number> {
      id: string;
      name: string;
      parentId: string | null;
      role: string | null;
      isSubscribed: boolean;
      myRights: Record<`may${"ReadItems" | "AddItems" | "RemoveItems" | "SetSeen" | "SetKeywords" | "CreateChild" | "Rename" | "Delete" | "Submit"}`, boolean>;
    }

    type Address = { name?: string | null; email: string };
    type AddressField = "from" | "sender" | "replyTo" | "to" | "cc" | "bcc";
    type Snooze = { until: string; mailboxId: string };

    interface Email extends Record<AddressField, Address[] | null>, Record<"messageId" | "inReplyTo" | "references", string[] | null> {
      id: string;
      blobId: string;
      threadId: string;
      mailboxIds: Flags;
      keywords: Flags;
      size: number;
      receivedAt: string;
      sentAt: string | null;
      subject: string | null;
      preview: string;
      hasAttachment: boolean;
      bodyStructure: BodyPart;
      textBody: BodyPart[];
      htmlBody: BodyPart[];
      attachments: BodyPart[];
      bodyValues: ById<{ value: string; isEncodingProblem?: boolean; isTruncated: boolean }>;
      senderVerdict: { result: "local" | "pass" | "fail" | "unverified"; signers: string[] } | null;
      senderWarning: { reason: "name" | "domain" | "reply-to"; address: string; imitates: string } | null;
      snooze?: Snooze | null;
      "header:Content-Type": string | null;
      "header:Disposition-Notification-Options": string | null;
      "header:Disposition-Notification-To:asAddresses": Address[] | null;
      "header:List-Unsubscribe-Post": string | null;
      "header:List-Unsubscribe:asURLs": string[] | null;
      "header:Original-Recipient": string | null;
    }

    /** The ids of a part with `subParts` are null, and must not be used. */
    interface BodyPart extends Record<"name" | "charset" | "disposition" | "cid" | "location" | "header:Content-Type", string | null> {
      partId: string;
      blobId: string;
      size: number;
      type: string;
      subParts?: BodyPart[] | null;
    }

    type EmailWith<Key extends keyof Email> = Pick<Email, "id" | Key>;
    /** What the cache has of an Email. */
    type Summary = EmailWith<(typeof import("./cache.js").SUMMARY)[number]>;
    /** A part or a whole message, for downloads and previews. */
    type File = Pick<BodyPart, "blobId" | "size" | "type" | "name"> & Partial<BodyPart>;
    type NewPart = { [Key in Exclude<keyof BodyPart, "subParts">]?: BodyPart[Key] | null } & { subParts?: NewPart[] };
    type NewBody = Record<"textBody" | "htmlBody" | "attachments", NewPart[]> & { bodyStructure: NewPart; bodyValues: ById<{ value: string } | undefined> };
    type NewEmail = Partial<Omit<Email, keyof NewBody | AddressField> & NewBody & Record<AddressField, Address[]>>;
    type PatchPath = `${"keywords" | "mailboxIds"}/${string}`;
    type EmailPatch = Partial<Pick<Email, "mailboxIds" | "keywords" | "snooze">> & Record<PatchPath, true | null>;

    interface EmailCondition extends Record<"text" | "from" | "to" | "cc" | "bcc" | "subject" | "body" | "attachmentName", string> {
      inMailbox: string;
      inMailboxOtherThan: string[];
      before: string;
      after: string;
      minSize: number;
      maxSize: number;
      hasKeyword: string;
      notKeyword: string;
      hasAttachment: boolean;
      header: string[];
    }
    type Filter = FilterOf<EmailCondition>;
    type EmailSort = "receivedAt" | "snoozedUntil" | "from" | "to" | "subject" | "size";
    type Snippet = { emailId: string; subject: string | null; preview: string | null };
    type Thread = { id: string; emailIds: string[]; totalEmails?: number };

    interface Identity {
      id: string;
      name: string;
      email: string;
      replyTo: Address[] | null;
      bcc: Address[] | null;
      textSignature: string;
      htmlSignature: string;
      mayDelete: boolean;
      /** Mail to it also reaches others, as that of a list or a shared mailbox does. */
      isShared?: boolean;
    }

    type Hold = { HOLDFOR?: string; HOLDUNTIL?: string };
    type Envelope = { mailFrom: { email: string; parameters: Hold | null }; rcptTo: { email: string }[] };
    type NewSubmission = { identityId: string; emailId: string; envelope: Envelope };
    type Submission = NewSubmission & { id: string; sendAt: string; undoStatus: "pending" | "final" | "canceled" };

    type Principal = { id: string; type: "individual" | "group" | "resource" | "location" | "other"; name: string; email: string };
    type PushSubscription = { id: string; deviceClientId: string; verificationCode: string | null };
  }
}

export {};
