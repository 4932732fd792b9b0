// Shows the invariants in words, what is chosen, and any violation.
import { colorOf } from './colors.js';
import { $, fill, make } from './dom.js';

// An exported run has more steps than its file has lines.
const stepName = line => document.body.classList.contains('exported') ? 'A step' : `Line ${line.number}`;

export function renderInvariants(moment, lines) {
  $('safety').hidden = moment.invariants.length === 0;
  const lamps = moment.invariants.map(({ name, rule, problem, notChecked }) => ({ name, rule, notChecked, isViolated: problem !== null }));
  fill($('lamps'), lamps, invariant => make('li', [
    invariant.rule || invariant.name,
    ...invariant.rule && /^[A-Z]+\d+$/.test(invariant.name) ? [' ', make('small', invariant.name)] : [],
    invariant.notChecked ? make('em', ` Not checked so far: ${invariant.notChecked}.`)
      : make('span', invariant.isViolated ? ' Violated.' : ' Holds.', { class: 'for-screen-readers' }),
  ], { class: invariant.isViolated ? 'bad' : invariant.notChecked ? 'unchecked' : 'good' }));
  const violations = moment.invariants.filter(invariant => invariant.problem).map(({ name, rule, problem, lines: numbers }) =>
    ({ rule: rule || name, problem, steps: numbers.map(number => `“${lines[number - 1].trim()}”`).join(' and then ') }));
  fill($('broken'), [
    ...violations.map(({ rule, problem, steps }) => [`Violated: ${rule}`, problem, steps && `Caused by ${steps}.`]),
    ...moment.lines.filter(line => line.problem).map(line => [`${stepName(line)} failed: ${line.text}`, line.problem, '']),
  ], ([title, problem, cause]) => make('p', [make('b', title), make('span', problem), make('small', cause)]));
}

/** Summarizes the moment below the stage. The log grid shows the chosen values instead if there is one. */
export function renderOutcome(moment, values) {
  const chosen = moment.logs.length > 0 ? [] : moment.chosen.slice(-5).map(({ slot, value, ballot, by }) =>
    [`${slot ? `Slot ${slot}: ` : ''}${value} is chosen under ${ballot} by ${by.join(' ')}. `, colorOf(value, values)]);
  const cuts = moment.cuts.length === 0 ? [] : [[`Cut links: ${moment.cuts.map(cut => `${cut.one}–${cut.other}`).join(', ')}.`, 'bad']];
  fill($('chosen'), [...chosen, ...cuts], ([text, color]) => make('span', text, { class: color }));
  $('clock').textContent = `Time: ${(moment.now / 1000).toFixed(2)} s`;
}
