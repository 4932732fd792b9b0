namespace AkkaPaxos.TestKit.Swarm;

internal enum Deed
{
    Write,
    Ask,
    Insult,
    InsultUnguarded,
    Call,
    Ship,
    Remind,
    RemindAndFail,
    Refuse,
    Leave,
}

internal sealed record Act(Deed Deed, string Other = "", int Number = 0) : ICommand<string>;

internal sealed record Lookup(string Asker) : ICommand<string>;

internal sealed record Answered(string Other) : ICommand;

internal sealed record Fail(string Text) : ICommand;

internal sealed record Remark(string Text) : ICommand;

internal sealed record PhoneCall(string Text);

internal sealed record Parcel(string Text);

internal sealed record Contact(string Name, [Until(2)] string? Document = null);

/// <param name="Letters">The keys and names of its letters, and its own name.</param>
/// <param name="Unanswered">The questions that it has asked, minus those that got the right answer.</param>
internal sealed record Mail(string Letters, int Unanswered);

internal sealed record GetMail : IQuery<Mail>;

// This part puts the entity's id into every kind of byte that a user can supply, so that an erasure has something to find. It leaves the
// books alone, because such an entity may be deleted.
internal abstract partial class Account
{
    /// <summary>The value of the property that version 2 removes.</summary>
    public const string Passport = "passport-number";

    private void DeclareProfile(int version)
    {
        if (version == 1) DeclareProfile(name => new Version1.Contact(name, Passport), contact => contact.Name);
        else DeclareProfile(name => new Contact(name, Passport), contact => contact.Name);
    }

    private void DeclareProfile<TContact>(Func<string, TContact> create, Func<TContact, string> nameOf) where TContact : class
    {
        var (contact, letters, unanswered) = (Value<TContact>("contact"), Map<string, TContact>("letters"), Value<int>("unanswered"));
        Sends<Checking, Lookup>();
        Sends<Checking, Fail>();
        Emits<PhoneCall>(new() { MaxAttempts = 1 }, onFailure: call => new Remark(call.Text));
        Emits<Parcel>(new() { MaxAttempts = 1 });
        Command<Act, string>((act, context) =>
        {
            var id = context.EntityId;
            switch (act.Deed)
            {
                case Deed.Write:
                    contact.Value = create(id);
                    for (var i = 0; i < act.Number; i++) letters[$"{id} {i:0000}"] = create(id);
                    break;
                case Deed.Ask:
                    context.Send<Checking>(act.Other, new Lookup(id), onReply: new Answered(act.Other));
                    unanswered.Value++;
                    break;
                case Deed.Insult: context.Send<Checking>(act.Other, new Fail(id), onFailure: new Remark(id)); break;
                case Deed.InsultUnguarded: context.Send<Checking>(act.Other, new Fail(id)); break;
                case Deed.Call: context.Emit(new PhoneCall(id)); break;
                case Deed.Ship: context.Emit(new Parcel(id)); break;
                case Deed.Remind: context.Schedule(id, TimeSpan.FromDays(act.Number), new Remark(id)); break;
                case Deed.RemindAndFail: context.Schedule($"{id} fails", TimeSpan.Zero, new Fail(id)); break;
                case Deed.Refuse: throw new FormatException(id);
                default: context.DeleteEntity(); break;
            }
            return id;
        });
        Command<Lookup, string>((_, context) => context.EntityId);
        Command<Answered>((answered, context) => unanswered.Value -= context.GetReply<string>() == answered.Other ? 1 : 0);
        Command<Fail>((fail, context) => ThrowByChance(context, percent: 60, $"{fail.Text} has failed in {context.EntityId}"));
        Command<Remark>((_, _) => { });
        Query<GetMail, Mail>(_ => new(
            string.Concat(letters.Select(letter => letter.Key + nameOf(letter.Value))) + (contact.Value is { } own ? nameOf(own) : ""),
            unanswered.Value));
    }
}
