export type AuthMode = 'open' | 'permissive' | 'required'

export type AuthSettings = { auth?: AuthMode; credentials?: string }

export function authMode({ auth, credentials }: AuthSettings): AuthMode {
  return auth ?? (credentials === undefined ? 'open' : 'required')
}
