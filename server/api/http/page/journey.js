// ---- One real read or write, with the steps that the nodes recorded for it (cluster.trace)

// For the steps that outlast the reply, such as the write to the last replica.
const kLateStepsWaitMs = 1500;

const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const randomId = (length) => Array.from(crypto.getRandomValues(new Uint8Array(length)), (byte) => (byte % 16).toString(16)).join('');

// A batch of one put carries any metadata in its body. As headers, a proxy could drop some, and the browser would add a content type.
async function sendWrite(origin, {bucket, key, sort, quorum, value, context, expiresAtMs, metadata}) {
  const put = {...metadata, op: 'put', bucket_base64: btoa(bucket), key_base64: btoa(key), sort_base64: sort && btoa(sort), value,
    w: quorum, context: context || undefined, expires_at_ms: expiresAtMs};
  const [result] = (await ask(`${origin}/batch`, {operations: [put]}, 20000)).results;
  if (result.error) throw new Refusal(result.status, result.error);
  return {};
}

// `request`: a name, with `via` and optionally `quorum`. A write also has a `value`, which is null for a delete, and
// optionally `context`, `expiresAtMs` and `metadata`.
async function sendRequest(request) {
  const {via, quorum, value, context} = request;
  const origin = originOf(via);
  const explained = (error) => Promise.reject(error instanceof Silence && origin ? unreachableFromBrowser(via) : error);
  if (value === undefined) return readKey(request, origin, quorum).catch(explained);
  const change = value !== null ? sendWrite(origin, request) :
    send(origin + keyPath(request, {w: quorum}), {method: 'DELETE', headers: context ? {'X-Eddy-Context': context} : {}}, 20000);
  return change.catch(explained).catch(withUnknownOutcome);
}

// Returns {request, reply or error, trace or traceError}. A user who may not trace still gets the reply.
// A node traces only the first request for the key, which in a bucket with indexes is the read beside a write: `tracedOnlyRead`.
async function tracedRequest(request) {
  const subject = {id: randomId(16), bucket_base64: btoa(request.bucket), key_base64: btoa(storedKeyOf(request))};
  const askTrace = (more = {}) => ask(`${originOf(request.via)}/admin/v1/cluster.trace`, {...subject, ...more});
  const journey = {request};
  await askTrace().catch((error) => Object.assign(journey, {traceError: error}));
  await sendRequest(request).then((reply) => Object.assign(journey, {reply}), (error) => Object.assign(journey, {error}));
  if (journey.traceError) return journey;
  try {
    let answer = await askTrace();
    for (const until = Date.now() + kLateStepsWaitMs; answer.under_way && Date.now() < until; answer = await askTrace()) await pause(100);
    journey.tracedOnlyRead = request.value !== undefined && answer.requests[0]?.command === 'GET';
    if (!journey.tracedOnlyRead) journey.trace = answer.requests[0];
    await askTrace({end: 1});
  } catch (error) {
    journey.traceError = error;
  }
  return journey;
}

// The steps of the coordinator, and the forwarding before them, on the time axis of the first node.
// `repliedUs` is when the node that began these steps replied, by its own clock.
function flatSteps(steps, repliedUs, offsetUs = 0) {
  return steps.flatMap((step) => {
    const inTime = step.us !== null && !step.error && repliedUs !== null && step.at_us + step.us <= repliedUs;
    const own = {...step, inTime, at_us: offsetUs + step.at_us};
    return step.what === 'request' ? [own, ...flatSteps(step.steps ?? [], step.there_us ?? null, own.at_us + (step.way_us ?? 0) / 2)] : [own];
  });
}

function describeStep(step, isRead, replicas) {
  if (step.what === 'request') return {kind: 'forward', text: 'coordinates it'};
  if (step.what === 'promise') return {kind: 'forward', text: 'promises to follow this Paxos round'};
  if (step.what === 'hint') return {kind: 'hinted', text: `keeps a hint for ${step.hint_for}`, counts: !isRead && !replicas.includes(step.node)};
  if (step.what === 'read') return {kind: 'copy', text: replicas.includes(step.node) ? 'reads its copy' : 'answers as a fallback node', counts: isRead};
  return isRead ? {kind: 'repair', text: 'is behind: read repair updates it'} : {kind: 'copy', text: 'stores the write', counts: true};
}

function sayJourney({request, reply, error, trace}, steps, replicas) {
  const isRead = request.value === undefined;
  const nodesOf = (chosen) => [...new Set(steps.filter(chosen).map((step) => step.node))];
  const quorum = nodesOf((step) => step.counts && step.inTime);
  const needed = request.quorum ?? reply?.needed;
  const repaired = nodesOf((step) => step.kind === 'repair' && !step.error);
  const hinted = steps.filter((step) => step.kind === 'hinted' && !step.error);
  const unasked = replicas.filter((name) => !steps.some((step) => step.node === name || step.hint_for === name));
  return [
    error ? `The request failed after ${took(trace.us)}.` : `${trace.node} replied after ${took(trace.us)}` +
      (quorum.length > 0 ? `, when ${listed(quorum)} had ${isRead ? 'answered' : 'stored the write'}${needed ? ` (${isRead ? 'R' : 'W'} = ${needed})` : ''}.` : '.'),
    ...nodesOf((step) => hinted.includes(step)).map((name) =>
      `${name} keeps a hint for ${listed(hinted.filter((step) => step.node === name).map((step) => step.hint_for))}.`),
    repaired.length > 0 && `Read repair updated ${listed(repaired)}.`,
    unasked.length > 0 && `${listed(unasked)} ${unasked.length === 1 ? 'was' : 'were'} not asked.`].filter(Boolean).join(' ');
}

function stepRow(step, trace, totalUs) {
  const percent = (us) => `${(100 * us) / totalUs}%`;
  const [bar, replied] = [h('i', {class: 'span'}), h('i', {class: 'replied'})];
  Object.assign(bar.style, {left: percent(step.at_us), width: percent(step.us ?? 0)});
  replied.style.left = percent(trace.us ?? totalUs);
  const note = step.error || (step.nobody_waits ? 'in the background' : step.us === null ? 'no answer' :
    took(step.us) + (!step.counts ? '' : step.inTime ? ', in the quorum' : ', after the quorum'));
  return h('li', {class: `${step.error ? 'failed' : step.kind}${step.counts && !step.inTime ? ' late' : ''}`},
    h('span', {}, nodeChip(step.node), ' ', step.text), h('span', {class: 'track', 'aria-hidden': 'true'}, bar, replied), h('small', {}, note));
}

function showJourney(journey, replicas) {
  const {request, error, trace, traceError, tracedOnlyRead} = journey;
  const failure = error && whyNot(error);
  if (!trace) {
    return h('div', {class: 'journey'}, failure ?? h('p', {}, 'The request succeeded, but its steps were not recorded.'),
      tracedOnlyRead && !error && h('p', {class: 'quiet'}, 'The node recorded a read of the key instead, as it does in a bucket with indexes.'),
      traceError && !error && whyNot(traceError));
  }
  const isRead = request.value === undefined;
  const steps = flatSteps(trace.steps, trace.us).map((step) => ({...step, ...describeStep(step, isRead, replicas)}));
  const totalUs = Math.max(1, trace.us ?? 0, ...steps.map((step) => step.at_us + (step.us ?? 0)));
  const received = {node: trace.node, kind: 'forward', text: `receives the ${isRead ? 'read' : request.value === null ? 'delete' : 'write'}`, at_us: 0, us: trace.us};
  return h('div', {class: 'journey'}, h('p', {}, sayJourney(journey, steps, replicas)), failure,
    h('ol', {class: 'steps'}, [received, ...steps].map((step) => stepRow(step, trace, totalUs))));
}
