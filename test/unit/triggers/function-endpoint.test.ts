/** A webhook cannot reach the function endpoint under another name. */
import test, { type ExecutionContext } from 'ava'
import { systemClock } from '../../../server/base/clock.ts'
import { TargetClient, type TargetClientOptions } from '../../../server/services/triggers/call/caller.ts'
import { FunctionEndpoint } from '../../../server/services/triggers/call/function-endpoint.ts'
import { parseTarget } from '../../../server/services/triggers/targets.ts'
import { Receiver } from '../../helpers/receiver.ts'

const INVOKE = '/2015-03-31/functions/theirs/invocations'
const CALL_BY_NAME = 'functions at the function endpoint must be called by name'
const REFUSED = { kind: 'busy', reason: CALL_BY_NAME, isThrottled: false }

function resolverOf(names: Record<string, string[]>) {
  return async (name: string) => names[name] ?? Promise.reject(new Error(`${name} is unknown`))
}

function callerOf(options: Partial<TargetClientOptions>) {
  const hosts = ['127.0.0.1', 'localhost', '::ffff:7f00:1']
  const caller = new TargetClient({ hosts, region: 'r', account: '222222222222', ...options }, undefined, systemClock)
  const more = { body: '{}', id: 'id', source: 'arn', subject: 'shard', timeoutMs: 30_000 }
  return {
    refusal: (url: string) => caller.refusal(parseTarget(url)!),
    call: (url: string) => caller.invoke({ target: parseTarget(url)!, signal: new AbortController().signal, ...more }),
  }
}

async function receiver(t: ExecutionContext): Promise<Receiver> {
  const started = await Receiver.start()
  t.teardown(() => started.close())
  return started
}

test('other names of the function endpoint are refused, and get no request', async t => {
  const { url, port, received } = await receiver(t)
  const { refusal, call } = callerOf({ functionEndpoint: url })
  for (const origin of ['http://localhost', 'cloudevents+http://localhost', 'http://2130706433'])
    for (const path of [INVOKE, '/hook']) {
      t.is(await refusal(`${origin}:${port}${path}`), CALL_BY_NAME)
      t.deepEqual(await call(`${origin}:${port}${path}`), REFUSED)
    }
  t.is(await refusal(`http://[::ffff:127.0.0.1]:${port}${INVOKE}`), CALL_BY_NAME)
  t.deepEqual(received, [])
  const other = await receiver(t)
  t.is((await call(`http://localhost:${other.port}${INVOKE}`)).kind, 'answered')
})

test('the connection counts, even if the name had another address before or the connection is reused', async t => {
  const { url, port, received } = await receiver(t)
  const target = `http://localhost:${port}${INVOKE}`
  const { refusal, call } = callerOf({ functionEndpoint: url, resolver: resolverOf({ localhost: ['192.0.2.1'] }) })
  t.is(await refusal(target), undefined)
  t.deepEqual(await call(target), REFUSED)
  t.is((await callerOf({ functionEndpoint: url, account: undefined }).call(target)).kind, 'answered')
  t.deepEqual(await call(target), REFUSED)
  t.is(received.length, 1)
})

test('a webhook on the same port waits while the address of the function endpoint is unknown', async t => {
  const { url, port, received } = await receiver(t)
  const names: Record<string, string[]> = {}
  const { call } = callerOf({ functionEndpoint: `http://functions.test:${port}`, resolver: resolverOf(names) })
  t.is((await call(url)).kind, 'busy')
  t.deepEqual(received, [])
  names['functions.test'] = ['192.0.2.1']
  t.is((await call(url)).kind, 'answered')
})

test('addresses are compared by value, and other sites of an ingress stay usable', async t => {
  const resolver = resolverOf({
    'functions.test': ['198.51.100.1', '2001:db8::1'],
    'alias.test': ['198.51.100.7', '2001:DB8:0::1'],
    'apart.test': ['198.51.100.7'],
  })
  const isBehind = (endpoint: string, url: string) =>
    new FunctionEndpoint(new URL(endpoint), resolver).isBehind(new URL(url))
  for (const [url, expected] of [
    [`http://alias.test${INVOKE}`, true],
    [`https://alias.test:80${INVOKE}`, true],
    ['http://alias.test/%32015-03-31/functions/theirs/invocations', true],
    ['http://198.51.100.1/hook', true],
    ['http://[::ffff:198.51.100.1]/hook', true],
    ['http://alias.test/hook', false],
    [`http://alias.test:81${INVOKE}`, false],
    [`http://apart.test${INVOKE}`, false],
    [`http://127.0.0.1${INVOKE}`, false],
  ] as const)
    t.is(await isBehind('http://functions.test', url), expected, url)
  for (const host of ['127.8.9.10', '0.0.0.0', '[::1]', '[::]'])
    t.true(await isBehind('http://127.0.0.1:9001', `http://${host}:9001/hook`), host)
})
