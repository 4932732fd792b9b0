module App

open System
open AkkaPaxos
open AkkaPaxos.Hosting
open Microsoft.Extensions.DependencyInjection
open Microsoft.Extensions.Hosting

[<Struct>]
type Place = { Row: int; Aisle: bool voption }
type Person = { Name: string; Tags: Set<string> }
type Party = { People: Person list; Host: Person option; Place: Place; Meals: Map<string, int>; Note: {| Text: string |}; mutable Paid: int }
type Reserve = { Party: Party } with interface ICommand<Party option>
type Payment = Cash | Card of string
type Bill = { Payment: Payment }

type Seats() as this =
    inherit ReplicatedStateMachine()
    do this.Declare()
    member private this.Declare() =
        let parties = base.Map<string, Party>("parties")
        base.Command<Reserve, Party option>(Func<_, _, _>(fun command _ ->
            if parties.TryAdd("1A", command.Party) then None else Some parties.["1A"]))

[<EntryPoint>]
let main args =
    let builder = Host.CreateApplicationBuilder args
    builder.AddPaxos().AddStateMachine<Seats>() |> ignore
    use host = builder.Build()
    host.Start()
    let ann = { Name = "ann"; Tags = set [ "b"; "a" ] }
    let party =
        { People = [ ann; ann ]; Host = Some ann; Place = { Row = 1; Aisle = ValueNone }; Meals = Map [ "soup", 2 ]
          Note = {| Text = "late" |}; Paid = 5 }
    let seats = host.Services.GetRequiredService<IReplicated<Seats>>()
    let options = CommandOptions(Timeout = TimeSpan.FromSeconds 60.0)
    let stored = seats.SubmitAsync<Party option>({ Party = party }, options, Threading.CancellationToken.None).Result
    Console.WriteLine $"was stored: {stored = Some party}"
    Console.WriteLine(String.Join("; ", JsonStateSerializer().Describe(typeof<Party>, 1)))
    try JsonStateSerializer().Describe(typeof<Bill>, 1) |> ignore with :? NotSupportedException as e -> Console.WriteLine e.Message
    0
