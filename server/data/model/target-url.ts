/** The target of a trigger can be a URL that holds a password or a token. */

/** Removes the user, the password, the query and, if asked, the path. Returns `target` itself if it has none of them. */
export function withoutUrlSecrets(target: string, { hidesPath }: { hidesPath: boolean }): string {
  const [, scheme = '', text = ''] = /^([\w-]+\+)?(https?:\/\/.+)$/.exec(target) ?? []
  if (!URL.canParse(text)) return target
  const { href, origin, pathname } = new URL(text)
  const shown = origin + (hidesPath ? '/' : pathname)
  return shown === href ? target : scheme + shown
}
