import test from 'ava'
import { eventually } from '../../scripts/harness/wait.ts'
import { decodeToken, encodeToken } from '../../server/services/dynamodb/statements/token.ts'
import { fill, invalid, makeTable, refusal, sharedTable, startApi } from './api.ts'
import { call } from './http.ts'

const { node, db, docs } = await startApi()
const T = sharedTable(db, {
  key: 'pk:S | sk:N',
  local: { byN: { key: 'pk:S | n:N' } },
  global: { byG: { key: 'g:S | sk:N' } },
})

test('statements insert, read, update and delete an item', async t => {
  const key = { pk: 'life', sk: 1 }
  const where = 'WHERE pk = ? AND sk = ?'
  const Parameters = ['life', 1]
  const read = async () =>
    (await docs.executeStatement({ Statement: `SELECT * FROM "${T}" ${where}`, Parameters })).Items
  await docs.executeStatement({
    Statement: `INSERT INTO "${T}" VALUE {'pk': ?, 'sk': ?, 'tags': <<'a'>>, 'list': [1], 'map': {'deep': {'n': 1}}}`,
    Parameters,
  })
  t.deepEqual(await read(), [{ ...key, tags: new Set(['a']), list: [1], map: { deep: { n: 1 } } }])
  const updated = await docs.executeStatement({
    Statement: `UPDATE "${T}" SET tags = SET_ADD(tags, <<'b'>>), "list" = LIST_APPEND("list", [2, 'x'])
      SET map.deep.n = map.deep.n + 41 REMOVE gone ${where} AND size("list") = 1 RETURNING MODIFIED NEW *`,
    Parameters,
  })
  t.deepEqual(updated.Items, [{ tags: new Set(['a', 'b']), list: [1, 2, 'x'], map: { deep: { n: 42 } } }])
  const removed = await docs.executeStatement({
    Statement: `DELETE FROM "${T}" ${where} RETURNING ALL OLD *`,
    Parameters,
  })
  t.deepEqual(removed.Items, [{ ...key, ...updated.Items![0] }])
  t.deepEqual(await read(), [])
})

test('errors are of the classes that the SDK knows', async t => {
  const run = (Statement: string) => refusal(db.executeStatement({ Statement }))
  await docs.put({ TableName: T, Item: { pk: 'errors', sk: 1, x: 1 } })
  t.is(
    await run(`INSERT INTO "${T}" VALUE {'pk': 'errors', 'sk': 1}`),
    'DuplicateItemException: Duplicate primary key exists in table',
  )
  t.is(
    await run(`UPDATE "${T}" SET x = 2 WHERE pk = 'errors' AND sk = 1 AND x = 5`),
    'ConditionalCheckFailedException: The conditional request failed',
  )
  t.is(await run('SELECT * FROM nowhere'), 'ResourceNotFoundException: Requested resource not found')
  t.is(
    await run(`UPDATE "${T}" SET x = y WHERE pk = 'errors' AND sk = 1`),
    'ValidationException: The provided expression refers to an attribute that does not exist in the item',
  )
  t.is(await run('SELECT'), "ValidationException: Statement wasn't well formed, can't be processed: Unexpected term")
  t.regex(
    await invalid(db.executeTransaction({ TransactStatements: [{ Statement: 'SELECT' }] })),
    /^Validation failed in TransactStatements\[0\]: Statement wasn't well formed/,
  )
  const error = await db
    .executeStatement({
      Statement: `DELETE FROM "${T}" WHERE pk = 'errors' AND sk = 1 AND x = 5`,
      ReturnValuesOnConditionCheckFailure: 'ALL_OLD',
    })
    .catch(thrown => thrown)
  t.deepEqual(error.Item, { pk: { S: 'errors' }, sk: { N: '1' }, x: { N: '1' } })
})

test('a batch counts the units of a write that fails on its item', async t => {
  await docs.put({ TableName: T, Item: { pk: 'charged', sk: 1, text: 'x'.repeat(2500) } })
  const { Responses, ConsumedCapacity } = await db.batchExecuteStatement({
    ReturnConsumedCapacity: 'TOTAL',
    Statements: [
      { Statement: `UPDATE "${T}" SET absent.member = 1 WHERE pk = 'charged' AND sk = 1` },
      { Statement: `INSERT INTO "${T}" VALUE {'pk': 'charged', 'sk': 2}` },
    ],
  })
  t.deepEqual(
    Responses!.map(response => response.Error?.Code),
    ['ValidationError', undefined],
  )
  t.is(ConsumedCapacity![0]!.CapacityUnits, 4)
})

test('a statement is as long as its code points', async t => {
  const select = (count: number) =>
    refusal(db.executeStatement({ Statement: `SELECT * FROM "${T}" WHERE x = '${'🙂'.repeat(count)}'` }))
  t.is(await select(8000), 'done')
  t.regex(await select(8192), /less than or equal to 8192/)
})

test('pages of a megabyte, over several partition keys and in scans', async t => {
  const TableName = await makeTable(db, { key: 'pk:S | sk:N' })
  const items = ['a', 'b', 'c'].flatMap(pk =>
    Array.from({ length: 5 }, (_, sk) => ({ pk, sk, x: 'x'.repeat(150_000) })),
  )
  await fill(docs, TableName, items)
  const pages = async (rest: string) => {
    const found: string[] = []
    let NextToken: string | undefined
    do {
      const page = await docs.executeStatement({ Statement: `SELECT pk, sk FROM "${TableName}" ${rest}`, NextToken })
      found.push(page.Items!.map(({ pk, sk }) => `${pk}${sk}`).join(' '))
      t.is(page.LastEvaluatedKey === undefined, page.NextToken === undefined)
      NextToken = page.NextToken
    } while (NextToken !== undefined)
    return found
  }
  t.deepEqual(await pages(`WHERE pk IN ['c', 'a', 'b']`), ['c0 c1 c2 c3 c4 a0 a1', 'a2 a3 a4 b0 b1 b2 b3', 'b4'])
  t.deepEqual(await pages(`WHERE pk IN ['c', 'a'] ORDER BY sk DESC`), ['c4 a4 c3 a3 c2 a2 c1', 'a1 c0 a0'])
  t.deepEqual(await pages(`WHERE pk IN ['c', 'a'] ORDER BY pk, sk DESC`), ['a4 a3 a2 a1 a0 c4 c3', 'c2 c1 c0'])
  const scanned = await pages('WHERE sk < 4')
  t.true(scanned.length >= 3)
  t.is(scanned.flatMap(page => page.split(' ')).filter(Boolean).length, 12)
})

test('indexes, local and global, in either order', async t => {
  const Item = (sk: number) => ({ pk: 'index', sk, n: -sk, g: 'index' })
  await fill(docs, T, [1, 2, 3].map(Item))
  const run = async (text: string) =>
    (await docs.executeStatement({ Statement: text })).Items!.map(({ sk }) => sk as number)
  t.deepEqual(await run(`SELECT sk FROM "${T}"."byN" WHERE pk = 'index' AND n > -3`), [2, 1])
  t.deepEqual(
    await eventually(() => run(`SELECT sk FROM "${T}".byG WHERE g = 'index' ORDER BY sk DESC`), [3, 2, 1]),
    [3, 2, 1],
  )
})

test('a table by its ARN, which shows in the consumed capacity', async t => {
  const arn = `arn:aws:dynamodb:us-east-1:123456789012:table/${T}`
  const given = { ReturnConsumedCapacity: 'TOTAL' as const, ConsistentRead: true }
  const answer = await db.executeStatement({
    Statement: `SELECT * FROM "${arn}" WHERE pk = 'arn' AND sk = 0`,
    ...given,
  })
  t.deepEqual(answer.ConsumedCapacity, { TableName: arn, CapacityUnits: 1 })
})

test('a batch of statements', async t => {
  await docs.batchExecuteStatement({
    Statements: [1, 2].map(sk => ({
      Statement: `INSERT INTO "${T}" VALUE {'pk': ?, 'sk': ?}`,
      Parameters: ['batch', sk],
    })),
  })
  const { Responses } = await docs.batchExecuteStatement({
    Statements: [2, 3, 1].map(sk => ({
      Statement: `SELECT * FROM "${T}" WHERE pk = ? AND sk = ?`,
      Parameters: ['batch', sk],
      ConsistentRead: true,
    })),
  })
  t.deepEqual(Responses, [
    { TableName: T, Item: { pk: 'batch', sk: 2 } },
    { TableName: T },
    { TableName: T, Item: { pk: 'batch', sk: 1 } },
  ])
})

test('names that mean something to JavaScript', async t => {
  const Statement = `INSERT INTO "${T}" VALUE {'pk': 'names', 'sk': 1, '__proto__': 'p', 'constructor': {'__proto__': 2}}`
  await db.executeStatement({ Statement })
  // As text: the SDK does not carry `__proto__`.
  const { text } = await call(node.endpoint, 'ExecuteStatement', {
    Statement: `SELECT toString, "__proto__", "constructor" FROM "${T}" WHERE pk = 'names' AND sk = 1`,
  })
  t.is(text, '{"Items":[{"__proto__":{"S":"p"},"constructor":{"M":{"__proto__":{"N":"2"}}}}]}')
})

test('pages seek named sort keys and end at an inclusive bound', async t => {
  await fill(
    docs,
    T,
    ['P', 'Q'].flatMap(pk => [1, 2, 3].map(sk => ({ pk, sk }))),
  )
  const select = (where: string) => ({ Statement: `SELECT * FROM "${T}" WHERE ${where}` })
  const pages = async (where: string, start?: string) => {
    const found: string[] = []
    let NextToken = start
    do {
      const page = await docs.executeStatement({ ...select(where), Limit: 1, NextToken })
      found.push(page.Items!.map(({ pk, sk }) => `${pk}${sk}`).join())
      NextToken = page.NextToken
    } while (NextToken)
    return found
  }
  t.deepEqual(await pages(`pk = 'P' AND sk IN [1, 3] ORDER BY sk DESC`), ['P3', 'P1'])
  t.deepEqual(await pages(`pk = 'P' AND (sk = 3 OR sk = 1)`), ['P1', 'P3'])
  t.deepEqual(await pages(`pk = 'P' AND sk BETWEEN 1 AND 2`), ['P1', 'P2'])
  t.deepEqual(await pages(`pk = 'P' AND sk < 3`), ['P1', 'P2', ''])
  t.deepEqual(await pages(`pk IN ['P', 'Q'] AND sk <= 2`), ['P1', 'P2', 'Q1', 'Q2'])
  t.deepEqual(await pages(`pk IN ['P', 'Q'] AND sk IN [1, 3] ORDER BY sk DESC`), ['P3', 'Q3', 'P1', 'Q1'])

  // No page ends between the named keys.
  const [all, named] = [select(`pk = 'P'`), `pk = 'P' AND sk IN [1, 3]`]
  const { NextToken } = await db.executeStatement({ ...all, Limit: 2 })
  const between = encodeToken(select(named), decodeToken(all, NextToken!))
  await t.throwsAsync(pages(named, between), { message: 'Invalid NextToken' })
})

test('the range of begins_with starts exactly at its prefix', async t => {
  const table = await makeTable(db, { key: 'pk:S | sk:S' })
  await fill(
    docs,
    table,
    ['a', 'b', 'bb', 'c'].map(sk => ({ pk: 'P', sk })),
  )
  const page = async (where: string, Limit?: number) => {
    const Statement = `SELECT * FROM "${table}" WHERE pk = 'P' AND ${where}`
    const { Items, NextToken } = await docs.executeStatement({ Statement, Limit })
    return [Items!.map(({ sk }) => sk).join(), NextToken]
  }
  t.deepEqual(await page(`begins_with(sk, 'b') ORDER BY sk DESC`, 2), ['bb,b', undefined])
  t.deepEqual(await page(`(sk < 'b' OR begins_with(sk, 'b'))`), ['a,b,bb', undefined])
})

test('conditions test for existence and type', async t => {
  await fill(
    docs,
    T,
    [undefined, 's', 1, true, [], {}].map((x, sk) => ({ pk: 'types', sk, x })),
  )
  const run = async (condition: string) => {
    const { Items } = await docs.executeStatement({
      Statement: `SELECT sk FROM "${T}" WHERE pk = 'types' AND ${condition}`,
    })
    return Items!.map(({ sk }) => sk).join('')
  }
  for (const [i, type] of ['MISSING', 'STRING', 'number', 'BOOL', 'LIST', 'MAP'].entries())
    t.is(await run(`x IS ${type}`), `${i}`)
  t.is(await run('attribute_exists(x) AND x IS NOT STRING'), '2345')
  t.is(await run('attribute_not_exists(x)'), '0')
  t.is(await run('x IS NUMERIC'), '2')
  t.is(await invalid(run('x <> MISSING')), 'MISSING must be compared using IS operator')
  t.regex(await refusal(run('attribute_exists(1)')), /^ValidationException/)
})

test('a scan of a local index filters on the items that it fetches, and multi-attribute keys are refused', async t => {
  const TableName = await makeTable(db, {
    key: 'pk:S | sk:N',
    local: { slim: { key: 'pk:S | n:N', project: 'KEYS_ONLY' } },
    global: { multi: { key: 'pk:S sk:N' } },
  })
  await docs.put({ TableName, Item: { pk: 'a', sk: 1, n: 1, x: 1 } })
  const run = (rest: string) => docs.executeStatement({ Statement: `SELECT x FROM "${TableName}".${rest}` })
  t.deepEqual((await run('slim WHERE x = 1')).Items, [{ x: 1 }])
  const unfetched = await docs.executeStatement({ Statement: `SELECT sk FROM "${TableName}".slim WHERE x = 1` })
  t.deepEqual(unfetched.Items, [])
  t.deepEqual((await run('slim WHERE n = 1')).Items, [{ x: 1 }])
  t.regex(await invalid(run(`slim WHERE pk = 'a' AND x = 1`)), /does not project one or more filter attributes/)
  t.regex(await invalid(run('multi')), /^PartiQL statements cannot be executed on tables with multi-attribute/)
})

test('a branch that cannot be read fails after the pages of the others', async t => {
  await fill(
    docs,
    T,
    ['late-a', 'late-b', 'late-c'].flatMap(pk => [1, 2].map(sk => ({ pk, sk, n: sk }))),
  )
  const read = async (where: string, Limit?: number) => {
    const seen: string[] = []
    const next = async (NextToken?: string): Promise<void> => {
      const page = await docs.executeStatement({ Statement: `SELECT * FROM "${T}" WHERE ${where}`, Limit, NextToken })
      seen.push(...page.Items!.map(({ pk, sk }) => `${pk.at(-1)}${sk}`))
      if (page.NextToken) await next(page.NextToken)
      else seen.push('ended')
    }
    const error = await invalid(next())
    return [...seen, /Filter Expression|Size of hashkey/.exec(error)?.[0] ?? error].join(' ')
  }
  const filtering = (pk: string) => `(pk = 'late-${pk}' AND sk = n)`
  const long = (pk: string) => `pk = 'late-${pk.repeat(2049)}'`
  for (const limit of [undefined, 1, 2]) {
    t.is(await read(`${filtering('a')} OR pk = 'late-c' OR pk = 'late-b'`, limit), 'c1 c2 b1 b2 Filter Expression')
    t.is(await read(`(${long('a')} OR pk = 'late-b') AND sk = 2`, limit), 'b2 Size of hashkey')
  }
  t.is(await read(`pk = 'absent' OR ${filtering('a')}`), 'Filter Expression')
  t.is(await read(`${long('z')} OR ${filtering('c')} OR pk = 'late-a'`), 'a1 a2 Size of hashkey')
  t.is(await read(`${filtering('c')} OR ${long('b')} OR pk = 'late-a'`), 'a1 a2 Filter Expression')
  for (const where of [`${filtering('c')} OR ${long('b')}`, `pk = 'late-a' OR pk = ''`])
    t.not(await refusal(db.executeStatement({ Statement: `SELECT * FROM "${T}" WHERE ${where}` })), 'done')
})

test("a null in a parameter's set fails only its own statement", async t => {
  const insert = (sk: number, value: object) => ({
    Statement: `INSERT INTO "${T}" VALUE {'pk': 'nulls', 'sk': ${sk}, 'v': ?}`,
    Parameters: [value],
  })
  const Statements = [{ SS: ['p', null] }, { SS: ['p'] }, { L: [{ BS: [null] }] }].map((value, sk) => insert(sk, value))
  const { Responses } = JSON.parse((await call(node.endpoint, 'BatchExecuteStatement', { Statements })).text)
  t.like(Responses, [
    { Error: { Code: 'ValidationError' } },
    { Error: undefined },
    { Error: { Code: 'ValidationError' } },
  ])
  t.regex(Responses[0].Error.Message, /string set may not have a null string as a member$/)
  t.regex((await call(node.endpoint, 'ExecuteStatement', Statements[2])).text, /ValidationException.*null or empty/)
  const TransactStatements = [Statements[0], insert(3, { S: 'fine' })]
  t.is((await call(node.endpoint, 'ExecuteTransaction', { TransactStatements })).status, 400)
  const { Items } = await docs.executeStatement({ Statement: `SELECT sk FROM "${T}" WHERE pk = 'nulls'` })
  t.deepEqual(Items, [{ sk: 1 }])
})
