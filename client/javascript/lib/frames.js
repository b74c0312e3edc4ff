// A JSON document whose values travel outside it, so that nobody encodes them: frames with a length before each, the document last.
"use strict";

const FRAMES = "application/x-eddy-frames";
const ACCEPT_FRAMES = { Accept: FRAMES };

function encodeFrames(document, values) {
  const frames = [...values, Buffer.from(JSON.stringify(document))];
  const body = Buffer.allocUnsafe(frames.reduce((bytes, frame) => bytes + 4 + frame.length, 0));
  let end = 0;
  for (const frame of frames) {
    end = body.writeUInt32BE(frame.length, end);
    end += frame.copy(body, end);
  }
  return body;
}

// A stored value may have this content type too.
const isFramed = ({ headers }) => headers["content-type"] === FRAMES && !headers["x-eddy-typed"];

// The document and its frames. It also takes plain JSON.
function decodeFrames(response) {
  const { body } = response;
  if (!isFramed(response)) return [JSON.parse(body.toString()), []];
  const frames = [];
  for (let end = 0; end < body.length; ) {
    const begin = end + 4;
    end = begin + body.readUInt32BE(end);
    frames.push(body.subarray(begin, end));
  }
  return [JSON.parse(frames.pop().toString()), frames];
}

module.exports = { ACCEPT_FRAMES, FRAMES, decodeFrames, encodeFrames, isFramed };
