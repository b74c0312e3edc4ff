// Lets the quorums "one", "quorum" and "all" work through a node of version 0.5, which takes only numbers.
"use strict";

const NAMED = /(?<=[?&])(r|w|pr|pw)=(one|quorum|all)(?=&|$)/g;
// No bucket has so many replicas, nor half as many.
const TOO_MANY = 200;

function withNumbers(request, replicas) {
  const sizes = { one: 1, quorum: Math.floor(replicas / 2) + 1, all: replicas };
  return { ...request, path: request.path.replace(NAMED, (_, parameter, name) => `${parameter}=${sizes[name]}`) };
}

// Such a node refuses a number that is too large without doing anything, and its error names the bucket's n.
async function sendWithQuorumNames(send, request) {
  const response = await send(request);
  if (response.status !== 400 || !response.body.includes("expected a number of replicas") || !request.path.match(NAMED)) return response;
  const second = await send(withNumbers(request, TOO_MANY));
  const replicas = second.status === 400 && /can never be met with n = (\d+)/.exec(second.body)?.[1];
  return replicas ? send(withNumbers(request, Number(replicas))) : second;
}

module.exports = { sendWithQuorumNames };
