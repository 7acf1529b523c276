// All text of webmail, in English and Simplified Chinese. The translation is model-made. i18n.js describes the syntax.

const COMMON = {
  "Cancel": "取消",
  "Close": "关闭",
  "Delete": "删除",
  "Dismiss": "关闭",
  "Loading…": "正在加载…",
  "Save": "保存",
  "Try again": "重试",
  "Undo": "撤销",
  "(no subject)": "（无主题）",
};

// mail/
const SHELL = {
  "Inbox": "收件箱",
  "Flagged": "已标记",
  "Drafts": "草稿箱",
  "Sent": "已发送",
  "Archive#folder": "归档",
  "Junk": "垃圾邮件",
  "Trash": "已删除",
  "The server is unavailable. Try again in a moment.": "服务器暂时不可用，请稍后重试。",
  "The server cannot be reached.": "无法连接到服务器。",
  "You do not have permission to do this.": "你没有执行此操作的权限。",
  "This mailbox is no longer shared with you.": "此邮箱已不再与你共享。",
  "It no longer exists.": "该项目已不存在。",
  "The mailbox is full.": "邮箱已满。",
};

// mail/read/
const READ = {
};

// mail/write/
const WRITE = {
};

// lib/ and account/
const ACCOUNT = {
};

export const CHINESE = { ...ACCOUNT, ...SHELL, ...READ, ...WRITE, ...COMMON };
