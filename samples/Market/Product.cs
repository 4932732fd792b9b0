using AkkaPaxos;

public sealed record Offer(int Count, int Price) : ICommand;
public sealed record Reserve : ICommand<int?>;
public sealed record Release : ICommand;
public sealed record GetStock : IQuery<long>;

public sealed class Product : ReplicatedEntity
{
    public Product()
    {
        var stock = Value<long>("stock");
        var price = Value<int>("price");

        Command<Offer>((c, _) => { stock.Value = c.Count; price.Value = c.Price; });
        Command<Reserve, int?>((_, _) =>
        {
            if (stock.Value == 0) return null;
            stock.Value--;
            return price.Value;
        });
        Command<Release>((_, _) => stock.Value++);
        Query<GetStock, long>(_ => stock.Value);
    }
}
