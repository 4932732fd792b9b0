using System.Globalization;

namespace AkkaPaxos.TestKit.Scenarios;

/// <summary>A statement about a whole run, by which a lesson judges its task. AkkaPaxos.Cli/Lab/Play/README.md has the language.</summary>
internal abstract record Property
{
    /// <summary>Returns every extension of <paramref name="known"/> under which the property holds.</summary>
    /// <exception cref="FormatException">A variable is used before it has a value.</exception>
    public abstract IEnumerable<Bindings> Solve(RunHistory run, Bindings known);

    /// <summary><c>A and B</c></summary>
    public sealed record And(Property Left, Property Right) : Property
    {
        public override IEnumerable<Bindings> Solve(RunHistory run, Bindings known) =>
            Left.Solve(run, known).SelectMany(b => Right.Solve(run, b.Spend()));
    }

    /// <summary><c>A or B</c></summary>
    public sealed record Or(Property Left, Property Right) : Property
    {
        public override IEnumerable<Bindings> Solve(RunHistory run, Bindings known) =>
            Left.Solve(run, known).Concat(Right.Solve(run, known.Spend()));
    }

    /// <summary><c>not A</c></summary>
    public sealed record Not(Property Inner) : Property
    {
        public override IEnumerable<Bindings> Solve(RunHistory run, Bindings known) => Inner.Solve(run, known).Any() ? [] : [known];
    }

    /// <summary><c>each acceptor $a (A)</c>. Variables that A binds are the same for all of them only if they had a value before.</summary>
    public sealed record Each(IReadOnlyList<string> Names, string Variable, Property Inner) : Property
    {
        public override IEnumerable<Bindings> Solve(RunHistory run, Bindings known) =>
            Names.All(name => Inner.Solve(run, known.With(Variable, name)).Any()) ? [known] : [];
    }

    /// <summary><c>at least 2 $a (A)</c>, and the same with <c>at most</c> and <c>exactly</c>.</summary>
    public sealed record Count(int Min, int Max, string Variable, Property Inner) : Property
    {
        public override IEnumerable<Bindings> Solve(RunHistory run, Bindings known)
        {
            var count = Inner.Solve(run, known).Select(b => b.Resolve(Variable)).Distinct().Count();
            return count >= Min && count <= Max ? [known] : [];
        }
    }

    /// <summary><c>distinct $x $y no-op</c></summary>
    public sealed record Distinct(IReadOnlyList<string> Terms) : Property
    {
        public override IEnumerable<Bindings> Solve(RunHistory run, Bindings known) =>
            Terms.Select(known.Resolve).Distinct().Count() == Terms.Count ? [known] : [];
    }

    /// <summary><c>$round &gt;= 3</c>, for numbers and ballots.</summary>
    public sealed record Comparison(string Left, string Sign, string Right) : Property
    {
        public override IEnumerable<Bindings> Solve(RunHistory run, Bindings known)
        {
            if (Number(known.Resolve(Left)) is not { } left || Number(known.Resolve(Right)) is not { } right) return [];
            return Sign.Contains(left.CompareTo(right) switch { < 0 => '<', 0 => '=', _ => '>' }) ? [known] : [];
        }

        private static (long, long)? Number(string text) => $"{text}.0".Split('.') is [var major, var minor, ..]
            && long.TryParse(major, CultureInfo.InvariantCulture, out var a)
            && long.TryParse(minor, CultureInfo.InvariantCulture, out var b) ? (a, b) : null;
    }

    /// <summary><c>n1 is down</c>, <c>n1 is up</c></summary>
    public sealed record Status(string Name, bool IsDown) : Property
    {
        public override IEnumerable<Bindings> Solve(RunHistory run, Bindings known) =>
            run.Participants.Where(p => run.IsDown(p) == IsDown).SelectMany(p => known.Match(Name, p.Name));
    }

    /// <summary><c>r1 has executed=V</c>: a variable now, or one item of a list.</summary>
    public sealed record Has(string Name, string Key, string Value) : Property
    {
        public override IEnumerable<Bindings> Solve(RunHistory run, Bindings known) =>
            from who in run.Participants
            where who.Role.Length > 0
            from named in known.Match(Name, who.Name)
            let spent = named.Spend(50) // it asks the role
            from variable in run.Variables(who)
            where variable.Key == Key
            from text in variable.Value is ['[', .. var items, ']'] && Value[0] != '['
                ? items.Split("; ", StringSplitOptions.RemoveEmptyEntries) : [variable.Value]
            from matched in spent.Match(Value, text)
            select matched;
    }

    /// <summary><c>A while C then B</c>: events in this order, each with a condition on the run before it.</summary>
    public sealed record Sequence(IReadOnlyList<(Fact Pattern, Property? While)> Steps) : Property
    {
        public override IEnumerable<Bindings> Solve(RunHistory run, Bindings known) => From(0, 0, run, known.Spend(run.Facts.Count / 50));

        private IEnumerable<Bindings> From(int step, int first, RunHistory run, Bindings known) => step == Steps.Count ? [known]
            : from index in Enumerable.Range(first, run.Facts.Count - first)
              from matched in Match(Steps[step].Pattern, run.Facts[index], known)
              from held in Steps[step].While?.Solve(run.Before(index), matched.Spend(index / 50)) ?? [matched]
              from all in From(step + 1, index + 1, run, held.Spend(1 + (run.Facts.Count - index) / 50))
              select all;

        private static IEnumerable<Bindings> Match(Fact pattern, Fact fact, Bindings known)
        {
            if (pattern.Verb != fact.Verb) return [];
            // A message without parentheses stands for all of its type.
            var isType = fact.Verb is Fact.Sends or Fact.Receives && !pattern.Object!.Contains('(');
            return known.Match(pattern.Subject, fact.Subject)
                .SelectMany(b => b.Match(pattern.Object, isType ? fact.Object!.Split('(')[0] : fact.Object))
                .SelectMany(b => b.Match(pattern.Peer, fact.Peer))
                .SelectMany(b => b.Match(pattern.Slot, fact.Slot))
                .SelectMany(b => b.Match(pattern.Ballot, fact.Ballot));
        }
    }
}
