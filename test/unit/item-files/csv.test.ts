/** CSV as spreadsheets and people save it. */
import test from 'ava'
import { csvLines } from '../../../console/model/csv.ts'
import { sampleTable } from '../../../server/data/item-files/known-types.ts'
import fc from '../../helpers/fast-check.ts'
import { hardItems } from './hard-items.ts'
import { entriesOf, notesOn, open, read } from './reading.ts'

const SHEET = 'id,name,zip,price,active\n007,Müller €,01234,1234.5,true\n008,"a, ""b""",10115,-2,FALSE\n'
const ITEMS = [
  '{"id":"007","name":"Müller €","zip":"01234","price":1234.5,"active":true}',
  '{"id":"008","name":"a, \\"b\\"","zip":"10115","price":-2,"active":false}',
].join('\n')
const separated = (delimiter: string) => SHEET.replace(/,(?! )/g, delimiter)
const utf16 = (text: string) => Buffer.from(text, 'utf16le')

const FORMS: Record<string, string | Uint8Array> = {
  'a plain file': SHEET,
  'a byte-order mark and CRLF': `\ufeff${SHEET.replaceAll('\n', '\r\n')}`,
  'CR and no last line end': SHEET.trim().replaceAll('\n', '\r'),
  'semicolons and decimal commas': separated(';').replace('1234.5', '1.234,50'),
  'groups with narrow spaces': separated(';').replace('1234.5', '1\u202f234,5'),
  'groups with commas': SHEET.replace('1234.5', '"1,234.50"'),
  'tabs in UTF-16': utf16(`\ufeff${separated('\t')}`),
  'bars in big-endian UTF-16': utf16(`\ufeff${separated('|')}`).swap16(),
  'a declared delimiter': `sep=:\n${separated(':')}`,
  'a title and empty rows': `[Draft] "Orders", id and all\n,,,,\n\n${SHEET.replace('true\n', 'true\n,,,,\n \n')}`,
  'spaces after the delimiters': separated(', '),
  'empty columns at both sides': SHEET.replace(/^(.+)$/gm, ',$1,,'),
  'a repeated header': SHEET.replace('008', 'id,name,zip,price,active\n008'),
  'a key in capitals, and a text that Excel must not convert': SHEET.replace('id', 'ID').replace('007', '="007"'),
}

for (const [form, file] of Object.entries(FORMS))
  test(`the same items are read with ${form}`, async t => {
    t.is(await read(file), ITEMS)
    t.is(await read(file, { piece: 1 }), ITEMS)
  })

test('another encoding must be named', async t => {
  const file = Buffer.from(SHEET.replace('€', '\x80'), 'latin1')
  t.regex(await read(file), /^The text is not valid UTF-8.*<encoding windows-1252>/)
  t.is(await read(file, { encoding: 'windows-1252' }), ITEMS)
  t.regex(await read(file, { encoding: 'ansi' }), /encoding ansi is unknown/)
  t.regex(await read(Buffer.from('id\nü').subarray(0, -1)), /^The text after line 1 is not valid UTF-8/)
  t.regex(await read('PK\x03\x04\x14\0'), /save the sheet as CSV/)
})

test('UTF-16 without a mark gives no items until its encoding is named', async t => {
  const files = [
    ['id\na\n', {}],
    ['a\nb\n', { header: ['id'] }],
    ['\nid\na', {}],
    ['中文,ü\n', { header: ['id', 'name'] }],
    ['{"id":"a"}', {}],
  ] satisfies [string, object][]
  for (const [text, settings] of files)
    for (const [encoding, file] of Object.entries({ 'utf-16le': utf16(text), 'utf-16be': utf16(text).swap16() })) {
      for (const wrong of [undefined, 'windows-1252'])
        t.regex(await read(file, { ...settings, encoding: wrong }), /<encoding utf-16le>/, text)
      t.is(await read(file, { ...settings, encoding }), await read(text, settings))
    }
  t.like(await entriesOf('id,s\na,"x\0"'), [{ item: { s: { S: 'x\0' } } }])
})

test('a doubtful cell is an error that names the line and an option, which settles it', async t => {
  const cases = [
    ['id,n\na,"1,234"', '<decimal .>', { decimal: '.' }, '1234'],
    ['id,n\na,"1,5"', '<decimal ,>', { decimal: ',' }, '1.5'],
    ['id;n\na;1.234', '<decimal ,>', { decimal: ',' }, '1234'],
    ['id,n\na,192.168.100.200', '<types n S>', { types: { n: 'S' } }, '"192.168.100.200"'],
    ['id,n\na,1.23457E+15', '<types n N>', { types: { n: 'N' } }, '1234570000000000'],
    ['id,n\na,(2.5)\nb,1', '<types n N>', { types: { n: 'N' } }, '-2.5'],
    ['id,n\na,２-\nb,1', '<types n N>', { types: { n: 'N' } }, '-2'],
    ['id,n\na,#DIV/0!\nb,1', '<types n S>', { types: { n: 'S' } }, '"#DIV/0!"'],
    ['id,n\na,n/a\nb,1', '<types n N>', { types: { n: 'N' } }, undefined],
    ['id,,m\na,1,', '<types column 2 SKIP>', { types: { 'column 2': 'SKIP' } }, undefined],
  ] as const
  for (const [file, option, settings, value] of cases) {
    const problem = await read(file)
    t.true(problem.startsWith('Line 2: ') && problem.includes(option), problem)
    t.is((await read(file, settings)).split('\n')[0], value ? `{"id":"a","n":${value}}` : '{"id":"a"}')
  }
  t.regex(await read('id;n\na;1,5\nb;2.5'), /^Line 3: .* does not fit the decimal mark ","/)
  t.regex(await read('id,n\na,1\nTotal,1'), /^Line 3: .*<types id S>/)
  t.is((await entriesOf('id,n\na,1\nTotal,1', { types: { id: 'S' } })).length, 2)
})

test('a column is text if a number would lose something, and the preview says why', async t => {
  const long = '1'.repeat(39)
  const file = `id,zip,phone,long,code,groups,n\n1,10115,+4930123,${long},12E34,555 123 456,${long.slice(1)}\n2,01234,,,,,`
  const { csv } = await open(file)
  t.deepEqual(csv!.columns.map(({ type }) => type).join(), 'S,S,S,S,S,S,N')
  t.like(csv, { delimiter: ',', headerLine: 1 })
  t.like(csv!.columns[1], { note: 'line 3 has "01234"', examples: ['10115', '01234'], source: 'values' })
  t.deepEqual((await entriesOf(file))[0]!.item.n, { N: long.slice(1) })
})

test('a cell after the sample that does not fit its column is an error', async t => {
  const rows = `id,zip,flag\n${'a,12345,true\n'.repeat(10_000)}`
  t.regex(await read(`${rows}b,01234,true`), /^Line 10002: .*leading zero.*<types zip S>/)
  t.regex(await read(`${rows}b,1,yes`), /^Line 10002: .*<types flag S>/)
})

test('keys have the types of the table', async t => {
  const [{ item } = {}] = await entriesOf('id,b,g\n1.50,YQ,12', { keys: { id: 'N', b: 'B', g: 'S' } })
  t.deepEqual(item, { id: { N: '1.5' }, b: { B: 'YQ==' }, g: { S: '12' } })
  t.regex(await read('id\n007', { keys: { id: 'N' } }), /^Line 2: .*leading zero.*<types id N>/)
  t.is(await read('id\n007', { keys: { id: 'N' }, types: { id: 'N' } }), '{"id":7}')
  t.regex(await read('id\nx', { keys: { id: 'N' } }), /^Line 2: .*not a number/)
  t.regex(await read('id\n1', { types: { id: 'N' } }), /type S, not N/)
  t.regex(await read('id,n\n"a\nb",1\n,2'), /^Line 4: The item lacks the key "id"/)
})

test('the user can give the header and the types', async t => {
  const settings = { header: ['id', 'j', 'b', 'x'], types: { j: 'JSON', b: 'BOOL', x: 'SKIP' } }
  t.is(await read('a;[1,{"k":null}];yes;z', settings), '{"id":"a","j":[1,{"k":null}],"b":true}')
  t.regex(await read('a;1\nb;2'), /^Line 1: .*header with the key "id".*<header id,…>/)
  t.regex(await read('id\na', { types: { typo: 'S' } }), /no column has this name/)
})

test('damaged rows are errors', async t => {
  t.regex(await read('id,a\n1,2,3'), /^Line 2: The row has 3 fields, but the header has 2/)
  t.regex(await read('id,a\n1'), /^Line 2: The row has 1 field/)
  t.regex(await read('id,a\n1,"x\n2,y'), /^Line 2: A quoted field does not end/)
  t.regex(await read('id,a\n1,"x"y'), /^Line 2: Text follows the closing quote/)
  t.regex(await read('id,a,a\n'), /^Line 1: .*two columns named "a"/)
  t.regex(await read(' \n'), /no items/)
})

test('any text survives quoting, under any name', async t => {
  const text = fc.string({ unit: fc.constantFrom(...'a1"\r\n,; \t😀'), minLength: 1 })
  await fc.assert(
    fc.asyncProperty(fc.array(text), async texts => {
      const file = `id,__proto__\n${texts.map(each => `k,"${each.replaceAll('"', '""')}"\r\n`).join('')}`
      const entries = await entriesOf(file, { types: Object.fromEntries([['__proto__', 'S']]), piece: 3 })
      t.deepEqual(
        entries.map(({ item }) => Object.values(item)[1]!.S),
        texts,
      )
    }),
    { numRuns: 50 },
  )
})

const csvOf = (...rows: string[][]) =>
  rows.map(row => row.map(cell => `"${cell.replaceAll('"', '""')}"`).join()).join('\n')

test("the console's CSV has no formulas, and is read back unchanged", async t => {
  await fc.assert(
    fc.asyncProperty(hardItems('id'), async items => {
      const file = [...csvLines(items, ['id'])].join('')
      t.notRegex(file, /(^|[;\t\r\n]|,"(?!"))[\s"]*[=+@＝-]/)
      t.deepEqual(
        (await entriesOf(file)).map(({ item }) => item),
        items,
      )
    }),
    { numRuns: 300 },
  )
  const wide = Object.fromEntries(Array.from({ length: 16_385 }, (_, i) => [i, { N: '1' }]))
  t.throws(() => [...csvLines([wide], [])], { message: /too many different attributes/ })
})

test('a download without types is refused where it would change values', async t => {
  t.regex(await read(`"id"\n"'+155501000"`), /^Line 2: .*apostrophe.*"id \(S\)".*<types id S>/)
  t.is(await read(`"id"\n"'+1"`, { types: { id: 'S' } }), `{"id":"'+1"}`)
  t.is(await read(`id (S),text,n\n'+1,"Todo:\n'- milk",'-2`), '{"id":"+1","text":"Todo:\\n- milk","n":-2}')
  t.regex(await read('id,set\na,"<<0.1, 2>>"'), /^Line 2: .*Download the table again/)
})

test("the lists and maps of AWS's console are recognized, and its sets can be chosen", async t => {
  const file = csvOf(
    ['id', 'l', 'm', 's'],
    ['a', '[{"S":"x"}]', '{"city":{"S":"Rome"}}', '{"1","2"}'],
    ['b', '[]', 'null', ''],
  )
  t.deepEqual(
    (await entriesOf(file, { types: { s: 'NS' } })).map(({ item }) => item),
    [
      { id: { S: 'a' }, l: { L: [{ S: 'x' }] }, m: { M: { city: { S: 'Rome' } } }, s: { NS: ['1', '2'] } },
      { id: { S: 'b' }, l: { L: [] }, m: { NULL: true } },
    ],
  )
  t.regex(await notesOn(file, { types: { m: 'JSON' } }), /<types m M>.*\n"s" is stored as text.*<types s SS>/)
  t.regex(await notesOn('id,l\na,[1]'), /"l" is stored as text.*<types l JSON>/)
  const mixed = csvOf(['id', 'v'], ['a', '007'], ['b', '[{"N":"1"}]'], ['c', '2'])
  t.regex(await read(mixed), /^Line 2: .*<types v MIXED>/)
  t.is(await read(mixed, { types: { v: 'MIXED' } }), '{"id":"a","v":"007"}\n{"id":"b","v":[1]}\n{"id":"c","v":2}')
  t.regex(await read(`id,v\n${'a,x\n'.repeat(10_000)}${csvOf(['b', '[{"N":"1"}]'])}`), /^Line 10002: .*<types v MIXED>/)
})

test('a header gives names and types if its key has a type', async t => {
  const file = '"id (S)","qty (N)","zip (S)"\n"a","5","1"\n'
  t.is(await read(file), '{"id":"a","qty":5,"zip":"1"}')
  t.is(await read(file, { header: ['id', 'qty', 'zip'] }), '{"id":"a","qty":5,"zip":"1"}')
  t.is(await read(file, { header: ['id', 'n', 'z'] }), '{"id":"a","n":5,"z":"1"}')
  t.is((await entriesOf(`${file}\ufeff${file}`)).length, 2)
  t.regex(await read(file + file.replace('zip', 'code')), /^Line 3: A header with other columns/)
  t.is(await read('ID (S),Email (S)\na,1', { keys: { email: 'S' } }), '{"id":"a","Email":"1"}')
  t.regex(await notesOn('id (S),Email (S)\nTotal,1', { keys: { email: 'S' } }), /index needs "email".\n.*row of sums/)
  t.regex(await read('id (N)\n1'), /^Line 2: .*type S, but it is N/)
  t.is(await read('id,Volume (L)\na,2'), '{"id":"a","Volume (L)":2}')
})

test('a value that spells the key is no header, and skipped lines are reported', async t => {
  for (const file of ['user_id,country\nu1,US\nu2,ID\nu3,DE\nu4,FR', 'country\nUS\nID\nDE'])
    t.regex(await read(file), /^Line 1: .*header with the key "id".*If line 3 is the header/)
  t.regex(
    await notesOn('Orders\n\nid,n\na,1\nid,n'),
    /^The header is line 3. Skipped 2 lines.*\nLine 5 repeats the header/,
  )
})

test('the keys of indexes are matched in any case', async t => {
  const keys = { email: 'S' } as const
  t.is(await read('ID,Email\na,1', { keys }), '{"id":"a","email":"1"}')
  t.regex(await notesOn('id,Email\na,1', { keys }), /"Email" is stored as "email"/)
  t.is(await read('id,Email\na,1', { keys, types: { Email: 'N' } }), '{"id":"a","Email":1}')
  t.is(await read('id,Email,email\na,1,2', { keys }), '{"id":"a","Email":1,"email":"2"}')
})

test('null is NULL in a column of any type, and does not decide the type', async t => {
  const file = 'id,paid,n,text,none\na,true,1.5,12,null\nb,null,null,null,null\nc,false,2,x,'
  t.deepEqual((await read(file)).split('\n'), [
    '{"id":"a","paid":true,"n":1.5,"text":"12","none":null}',
    '{"id":"b","paid":null,"n":null,"text":null,"none":null}',
    '{"id":"c","paid":false,"n":2,"text":"x"}',
  ])
  t.regex(await notesOn(file), /^Line 2: In "none", null is stored as NULL.*\nLine 3: In "text", .*<types text S>\.$/)
  t.is(await read(file, { types: { paid: 'BOOL', n: 'N' }, present: [{ paid: { BOOL: true } }] }), await read(file))
  t.like((await entriesOf(`id,v\n${'a,true\n'.repeat(10_000)}b,null`)).at(-1), { item: { v: { NULL: true } } })
  t.is(await read('id,b\na,null', { types: { b: 'B' } }), '{"id":"a","b":null}')
})

test('null is text in a key, and where the user or the header says so', async t => {
  t.is(await read('id,v\nnull,null', { types: { v: 'S' } }), '{"id":"null","v":"null"}')
  t.is(await read('id (S),v (S),n (N)\na,null,null'), '{"id":"a","v":"null","n":null}')
  t.is(await read('id,v,w\na,="null",Null'), '{"id":"a","v":"null","w":"Null"}')
  t.regex(await notesOn('id,g\na,null', { keys: { g: 'S' } }), /"g", null is stored as S, because a key cannot be NULL/)
})

test('other cells do not turn Booleans into text silently', async t => {
  for (const cell of ['NULL', 'None', '\\N', 'N/A', '#N/A']) {
    const file = `id,paid\na,true\nb,${cell}`
    t.regex(await read(file), /^Line 3: .*among Booleans.*<types paid BOOL>.*<types paid S>/)
    t.is(await read(file, { types: { paid: 'BOOL' } }), '{"id":"a","paid":true}\n{"id":"b"}')
    t.regex(await notesOn(file, { types: { paid: 'BOOL' } }), /^Line 3: In "paid", cells such as .* are left out/)
  }
  t.like((await open('id,paid\na,true\nb,later')).csv!.columns[1], { type: 'S', note: 'line 3 has "later"' })
})

test('a header that lacks some names is not skipped as a title', async t => {
  for (const file of [
    ',state,city\n0,ID,Boise\n1,OR,Salem',
    '"state","city"\n"1","ID","Boise"',
    'state,city\nfirst,id,Boise',
    ',state\n0,ID',
    'state\n1,ID',
    ',,state,city\nwest,north,ID,Boise',
  ])
    t.regex(await read(file), /^Line 1: .*header with the key "id".*If line 2 is the header/, file)
  for (const title of ['Sales,,', 'Exported:,today,', 'Year,2026'])
    t.is(await read(`${title}\nID,2025,2026\na,1,2`), '{"2025":1,"2026":2,"id":"a"}')
})

test('a later header with other columns is refused, and a row that may be one gets a note', async t => {
  const joined = (header: string) => `id,city,name\na,Rome,Ann\n${header}\nb,Bob,Oslo`
  for (const header of ['id,name,city', 'Name,City,ID', '\ufeff"id",name,town', 'id (S),name (S),city (S)'])
    t.regex(await read(joined(header)), /^Line 3: A header with other columns.*<types id S>/, header)
  t.regex(await read('id (S),a (S)\n1,2\na (S),id (S)\n3,4'), /^Line 3: A header with other columns/)
  t.regex(await notesOn(joined('id,Jakarta,Sari')), /^Line 3 .*may be another header/)
  t.regex(await notesOn(joined('id,name,city'), { types: { id: 'S' } }), /^Line 3 .*may be another header/)
})

test('a row whose key is evidently a value is no header, whatever its other cells spell', async t => {
  for (const file of [
    'id,state,code,kind\n13,Idaho,ID,state',
    'id,email,name\n1,a@example.com,Ann\n2,id,name',
    'id,email,name\nu9,a@example.com,Ann\nu10,id,name',
    'id,email,name\n9f1c,a@example.com,Ann\nid,email,name\nb2e7,id,name',
    'id,country,code\n102,Indonesia,ID',
    'id,code,2025\n102,ID,7',
  ])
    t.notRegex(await notesOn(file), /another header/, file)
  t.is(await read('id,state,code,kind\n13,Idaho,ID,state'), '{"id":"13","state":"Idaho","code":"ID","kind":"state"}')
  t.regex(await notesOn('id,state,code,kind\nUS-ID,Idaho,ID,state'), /^Line 2 .*may be another header/)
})

test("a later header is noticed although it has digits in the key's place", async t => {
  for (const file of [
    'id,name,2025\n1,Ann,7\n2026,id,name',
    'id,name,line1\nu1,Ann,x\nline2,id,name',
    'id,name,city\na,Ann,Rome\n2026,id,name',
    'id,name,a,b\n1,Ann,x,y\nsku,id,price,name',
    'id,password,role\nid,password,viewer',
  ])
    t.regex(await read(file), /^Line \d: A header with other columns/, file)
})

test('an attribute with several types in the table gets a warning', async t => {
  const present = [{ v: { S: '12' } }, { v: { N: '5' } }]
  t.regex(await notesOn('id,v\na,12\nb,5', { present }), /"v" is stored as N, but also has the type S.*<types v S>/)
  t.regex(await notesOn('{"id":"a","v":["x"]}', { present: [{ v: { L: [] } }, { v: { SS: ['x'] } }] }), /<types v SS>/)
})

test('the sample of a table ends after 1,000 items, or with a note after 16 pages', async t => {
  const pagesOf = (count: number) => sampleTable(async () => ({ Items: Array(count).fill({}), LastEvaluatedKey: {} }))
  t.is((await pagesOf(100)).note, undefined)
  t.regex((await pagesOf(3)).note!, /only 48 items/)
})

test('different texts become one number only on request', async t => {
  const file = 'id;price;ver\na;1,5;1.10\nb;1,5;1.1\n'
  t.regex(await read(file), /^Line 3: In "ver", "1.1" .* as "1.10" of line 2.*<types ver N>.*<types ver S>/)
  t.regex(await read(file, { types: { ver: 'S' } }), /"1.10"}\n.*"1.1"}$/)
  t.regex(await read(file, { types: { ver: 'N' } }), /:1.1}\n.*:1.1}$/)
  t.is(await read('id,n\na,12.50\nb,12.50\nc,7'), '{"id":"a","n":12.5}\n{"id":"b","n":12.5}\n{"id":"c","n":7}')
  t.regex(await read(`id,ver\n${'a,2\n'.repeat(10_001)}b,2.0`), /^Line 10003: .*same number/)
})
