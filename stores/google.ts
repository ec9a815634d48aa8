/** Google's SDK is imported here, because a checkout and the image install it in this folder. */
export { Storage } from '@google-cloud/storage'
export { gcpMetadata, JWT } from 'google-auth-library'
