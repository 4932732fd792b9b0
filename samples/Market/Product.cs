using AkkaPaxos;

public sealed record Offer(int Count, int Price) : ICommand;
public sealed record Reserve(string Order) : ICommand;
public sealed record Release : ICommand;
public sealed record GetStock : IQuery<long>;

public sealed class Product : ReplicatedEntity
{
    public Product()
    {
        var stock = Value<long>("stock");
        var price = Value<int>("price");
        Sends<Order, Reserved>();

        Command<Offer>((c, _) => { stock.Value = c.Count; price.Value = c.Price; });
        Command<Reserve>((c, context) =>
        {
            if (--stock.Value < 0) throw new InvalidOperationException("sold out"); // rolls the command back
            context.Send<Order>(c.Order, new Reserved(price.Value), onFailure: new Release());
        });
        Command<Release>((_, _) => stock.Value++);
        Query<GetStock, long>(_ => stock.Value);
    }
}
