// Replaces server.js in an exported page, and answers its requests from the run that is embedded there.
import { $ } from './dom.js';
import { unpack } from './links.js';

let replay = null;

/** A frame has only its own step and the end of the diagram; the rest is in the frames before it. */
function momentAfter(text) {
  const count = text.trimEnd().split('\n').length, frames = replay.frames.filter((frame, i) => i === 0 || frame.line <= count);
  return {
    ...frames.at(-1).moment, text, lines: frames.flatMap(frame => frame.moment.lines),
    drawing: frames.reduce((drawing, frame) => drawing.slice(0, frame.keptDrawing) + frame.moment.drawing, ''),
  };
}

export async function request(path, body) {
  replay ??= JSON.parse(await unpack($('replay').textContent));
  const { title, paragraphs, text } = replay;
  return path === 'run' ? momentAfter(body.text) : { start: text, isRecording: true, lessons: [], exported: { title, paragraphs } };
}
