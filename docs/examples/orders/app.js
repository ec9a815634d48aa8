import { createServer } from 'node:http'
import { json } from 'node:stream/consumers'
import { DynamoDB, paginateQuery } from '@aws-sdk/client-dynamodb'

const { HOST = '127.0.0.1', PORT = 8001 } = process.env
const TableName = 'orders'

// The endpoint, the region and the key come from the environment.
const db = new DynamoDB({ requestHandler: { requestTimeout: 10_000, throwOnRequestTimeout: true } })

/** Stores a new order. */
async function place({ id, customer }) {
  if (!id || !customer) return [400, 'An order needs an id and a customer.']
  await db.putItem({ TableName, Item: { id: { S: id }, customer: { S: customer }, stage: { S: 'placed' } } })
  return [201, { id, stage: 'placed' }]
}

/** Reads a customer's orders from the index. */
async function list({ customer }) {
  if (!customer) return [400, 'Name a customer.']
  const query = {
    TableName,
    IndexName: 'by-customer',
    KeyConditionExpression: 'customer = :customer',
    ExpressionAttributeValues: { ':customer': { S: customer } },
  }
  const orders = []
  for await (const { Items } of paginateQuery({ client: db }, query))
    orders.push(...Items.map(({ id, stage }) => ({ id: id.S, stage: stage.S })))
  return [200, orders]
}

/** Consumes the table's changes, and confirms new orders. The condition makes a repeated delivery harmless. */
async function confirm({ Records }) {
  for (const { dynamodb } of Records) {
    if (dynamodb.NewImage?.stage?.S !== 'placed') continue
    try {
      await db.updateItem({
        TableName,
        Key: dynamodb.Keys,
        ConditionExpression: 'stage = :placed',
        UpdateExpression: 'SET stage = :confirmed',
        ExpressionAttributeValues: { ':placed': { S: 'placed' }, ':confirmed': { S: 'confirmed' } },
      })
    } catch (error) {
      if (error.name !== 'ConditionalCheckFailedException') throw error
    }
  }
  return [200, {}]
}

async function answer(request) {
  const { pathname, searchParams } = new URL(request.url, 'http://orders')
  const route = `${request.method} ${pathname}`
  if (route === 'POST /orders') return place(Object.fromEntries(searchParams))
  if (route === 'GET /orders') return list(Object.fromEntries(searchParams))
  if (route === 'POST /changes') return confirm(await json(request))
  return [404, 'There is no such route.']
}

const server = createServer(async (request, response) => {
  // After a status of 500, Tavola delivers the changes again.
  const [status, body] = await answer(request).catch(error => {
    console.error(error)
    return [500, error.name]
  })
  response.writeHead(status, { 'Content-Type': 'application/json' }).end(`${JSON.stringify(body)}\n`)
})
server.listen(PORT, HOST, () => console.log(`Listening on port ${PORT}.`))
process.on('SIGTERM', () => server.close())
