/** The first stage of decoding checks and converts JSON types in place. */
import { JSON_NULL } from '../../data/model/value.ts'
import { convertAttributeValue, convertBlob, convertItem, convertParameter } from './attribute-value.ts'
import { booleanOf, type JsonObject, numberOf, refusedScalar, serialization, unexpectedArray } from './scalar.ts'
import type { ListShape, MapShape, Shape, Structure } from './shape.ts'

export type { JsonObject } from './scalar.ts'

/** DynamoDB returns this Java error for a nested collection of the wrong kind. */
const NOT_A_CLASS =
  'class sun.reflect.generics.reflectiveObjects.ParameterizedTypeImpl cannot be cast to class java.lang.Class ' +
  "(sun.reflect.generics.reflectiveObjects.ParameterizedTypeImpl and java.lang.Class are in module java.base of loader 'bootstrap')"

/** Removes null and unknown members, so that what remains is no deeper than the shape. */
export function convertStructure(shape: Structure, object: JsonObject): void {
  for (const name in object) {
    const member = shape.byName.get(name)
    const value = object[name]
    if (member === undefined || value === null) delete object[name]
    else object[name] = convert(member.shape, value, false)
  }
}

/** `element` is true inside a list or map, where the error messages differ. */
function convert(shape: Shape, value: unknown, element: boolean): unknown {
  switch (shape.kind) {
    case 'string':
    case 'enumeration':
      if (typeof value !== 'string') throw refusedScalar(value, 'String')
      return value
    case 'boolean':
      return booleanOf(value)
    case 'number':
      return numberOf(value, shape.java)
    case 'blob':
      return convertBlob(value)
    default:
      requireContainer(shape, value, element)
      if (shape.kind === 'attributeValue' && shape.isParameter) return convertParameter(value)
      convertContainer(shape, value)
      return value
  }
}

type Container = Exclude<Shape, { kind: 'string' | 'enumeration' | 'boolean' | 'number' | 'blob' }>

function requireContainer(shape: Container, value: unknown, element: boolean): asserts value is object {
  if (typeof value !== 'object')
    throw serialization(element ? 'Unexpected value type in payload' : 'Unexpected field type')
  const isList = shape.kind === 'list'
  if (Array.isArray(value) === isList) return
  if (element && isGeneric(shape)) throw serialization(NOT_A_CLASS)
  if (isList) throw serialization('Start of structure or map found where not expected')
  throw unexpectedArray()
}

function convertContainer(shape: Container, value: object): void {
  if (shape.kind === 'item') convertItem(value)
  else if (shape.kind === 'attributeValue') convertAttributeValue(value)
  else if (shape.kind === 'structure') convertStructure(shape, value as JsonObject)
  else if (shape.kind === 'list') convertList(shape, value as unknown[])
  else convertMap(shape, value as JsonObject)
}

/** A null attribute value becomes `JSON_NULL`. Other nulls remain, and the second stage reports them. */
function convertList(shape: ListShape, list: unknown[]): void {
  for (let i = 0; i < list.length; i++) {
    const value = list[i]
    if (value !== null) list[i] = convert(shape.of, value, true)
    else if (shape.of.kind === 'attributeValue') list[i] = JSON_NULL
  }
}

function convertMap(shape: MapShape, map: JsonObject): void {
  for (const key in map) {
    const value = map[key]
    if (value === null) delete map[key]
    else {
      const converted = convert(shape.of, value, true)
      if (converted !== value) map[key] = converted
    }
  }
}

function isGeneric(shape: Shape): boolean {
  return shape.kind === 'list' || shape.kind === 'map' || shape.kind === 'item'
}
