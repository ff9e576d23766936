// Greets each customer twice an hour: node server.js http://localhost:6333 localhost:50051
import grpc from '@grpc/grpc-js';
import { hello } from './hello.js';
import { limits } from './limits.js';

const [url, address] = process.argv.slice(2);
const options = { url, apiKey: process.env.SHOAL_API_KEY, rules: 'api=requests:2/h' };
const twice = limits(options, (m) => `node ${m.get('customer')[0]}`);
const server = new grpc.Server({ interceptors: [twice] });
server.addService(hello, { greet: (call, reply) => reply(null, `hello ${call.request}`) });
server.bindAsync(address, grpc.ServerCredentials.createInsecure(), (error) => {
  if (error) throw error;
});
