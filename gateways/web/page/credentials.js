/** The sessions, invitations and passwords for programs that `/api/sessions` lists. */

/** What each kind is called. */
export const NOUNS = { session: 'session', invitation: 'invitation', s3: 'S3 key', smb: 'SMB password', webdav: 'WebDAV password', pair: 'pair key' };

/** @typedef {{id: string, name: string, kind: keyof typeof NOUNS, device: string, created: string, until: ?string, is_current: boolean}} Child */
