// Shortens the statement of a session to what may be shown.

/** Literals and comments may hold personal data and passwords. */
export const untilFirstLiteral = (statement: string): string =>
  statement.replace(/(?:['$]|--|\/\*|\b\d)[\s\S]*/, '…').replace(/\s+/g, ' ');
