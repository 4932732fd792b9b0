using System.CommandLine;
using AkkaPaxos.Kv;
using Google.Protobuf;

namespace AkkaPaxos.Cli;

/// <summary><c>put</c>, <c>get</c>, <c>del</c> and <c>txn</c>, with etcdctl's arguments and output.</summary>
internal static class KvCommands
{
    private static Option<bool> PrevKvOption(string what) => new("--prev-kv") { Description = $"Also print {what}." };

    // Arguments, shared by the commands and the lines of a transaction ------------------------------------------------------

    /// <summary>The arguments and options that name a key or a range of keys.</summary>
    /// <param name="what">What the command does with the keys, for its help: "Get".</param>
    internal sealed class KeysArguments(string what)
    {
        private readonly Argument<string> _key = new("KEY") { Description = "The key." };
        private readonly Argument<string?> _end = new("RANGE_END")
        {
            Description = $"{what} the keys from KEY up to RANGE_END, excluding RANGE_END.",
            Arity = ArgumentArity.ZeroOrOne
        };
        private readonly Option<bool> _prefix = new("--prefix") { Description = $"{what} every key that starts with KEY." };
        private readonly Option<bool> _fromKey = new("--from-key") { Description = $"{what} every key greater than or equal to KEY." };

        public void AddTo(Command command)
        {
            command.Add(_key);
            command.Add(_end);
            command.Add(_prefix);
            command.Add(_fromKey);
            command.Validators.Add(result =>
            {
                var given = new[] { result.GetValue(_end) is not null, result.GetValue(_prefix), result.GetValue(_fromKey) };
                if (given.Count(g => g) > 1) result.AddError("only one of RANGE_END, --prefix and --from-key can be given");
            });
        }

        /// <summary>Reads the range as etcdctl does: an empty KEY with --prefix or --from-key stands for the lowest key.</summary>
        public (ByteString Key, ByteString End) Read(ParseResult parsed)
        {
            var key = Bytes(parsed.GetRequiredValue(_key));
            var lowest = key.IsEmpty ? KvOperations.FromKey : key;
            if (parsed.GetValue(_prefix)) return (lowest, KvOperations.PrefixEnd(key.Span));
            if (parsed.GetValue(_fromKey)) return (lowest, KvOperations.FromKey);
            return (key, Bytes(parsed.GetValue(_end) ?? ""));
        }
    }

    internal sealed class PutArguments
    {
        private readonly Argument<string> _key = new("KEY") { Description = "The key." };
        private readonly Argument<string?> _value = new("VALUE")
        {
            Description = "The value. If it is omitted or is -, the value is read from standard input. Put -- before a value that "
                + "starts with -.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        private readonly Option<bool> _prevKv = PrevKvOption("the previous key and value");
        private readonly Option<bool> _ignoreValue = new("--ignore-value") { Description = "Keep the key's value." };
        private readonly Option<bool> _ignoreLease = new("--ignore-lease") { Description = "Keep the key's lease." };
        private readonly Option<long> _lease = new("--lease")
        {
            Description = "Delete the key when this lease expires or is revoked.",
            HelpName = "LEASE",
            CustomParser = given => StoreCommands.HexNumber(given.Tokens[0].Value) ?? StoreCommands.Wrong(given, "--lease"),
        };

        public void AddTo(Command command)
        {
            command.Add(_key);
            command.Add(_value);
            command.Add(_prevKv);
            command.Add(_ignoreValue);
            command.Add(_lease);
            command.Add(_ignoreLease);
            command.Validators.Add(result =>
            {
                if (result.GetValue(_ignoreValue) && result.GetValue(_value) is not null)
                    result.AddError("VALUE and --ignore-value cannot both be given");
            });
        }

        /// <param name="parsed">The command line.</param>
        /// <param name="standardInput">
        /// Reads the value where the command line has none, or -. Null in a transaction, whose lines have no standard input: there - is a
        /// value.
        /// </param>
        /// <exception cref="FormatException">The line of a transaction has no value.</exception>
        public PutRequest Read(ParseResult parsed, Func<ByteString>? standardInput)
        {
            var ignore = parsed.GetValue(_ignoreValue);
            return new PutRequest
            {
                Key = Bytes(parsed.GetRequiredValue(_key)),
                Value = ignore ? ByteString.Empty
                    : parsed.GetValue(_value) is { } value && (value != "-" || standardInput is null) ? Bytes(value)
                    : standardInput is not null ? standardInput()
                    : throw new FormatException("a put in a transaction requires a value"),
                PrevKv = parsed.GetValue(_prevKv),
                IgnoreValue = ignore,
                Lease = parsed.GetValue(_lease),
                IgnoreLease = parsed.GetValue(_ignoreLease),
            };
        }
    }

    internal sealed class GetArguments
    {
        private readonly KeysArguments _keys = new("Get");
        private readonly Option<long> _limit = CliOption.Of<long>("--limit", "N", "Read at most this many keys. 0: no limit.");
        private readonly Option<long> _rev = CliOption.Of<long>("--rev", "REVISION",
            "Read the keys as they were at this revision, which must not be compacted.");
        private readonly Option<bool> _keysOnly = new("--keys-only") { Description = "Print keys without values." };
        private readonly Option<bool> _countOnly = new("--count-only") { Description = "Print only the number of keys." };
        private readonly Option<bool> _serializable = new("--serializable")
        {
            Description = "Read from one node without contacting the others. The result may be stale."
        };
        private readonly Option<string> _consistency =
            Choice("--consistency", "l (linearizable): read the latest state. s (serializable): the same as --serializable.", "l", "s");
        private readonly Option<string> _order = Choice("--order", "Sort the keys in this order.", "ASCEND", "DESCEND");
        private readonly Option<string> _sortBy =
            Choice("--sort-by", "Sort the keys by this field.", "KEY", "VERSION", "CREATE", "MODIFY", "VALUE");

        private readonly Option<bool> _valueOnly = new("--print-value-only") { Description = "Print values without keys." };

        public void AddTo(Command command)
        {
            _keys.AddTo(command);
            Option[] options = [_limit, _rev, _keysOnly, _countOnly, _serializable, _consistency, _order, _sortBy, _valueOnly];
            foreach (var option in options) command.Add(option);
            command.Validators.Add(result =>
            {
                if (((Option<bool>[])[_keysOnly, _countOnly, _valueOnly]).Count(result.GetValue) > 1)
                    result.AddError("only one of --keys-only, --count-only and --print-value-only can be given");
            });
        }

        /// <summary>The part of the answer that is printed.</summary>
        public RangeView View(ParseResult parsed) => parsed.GetValue(_countOnly) ? RangeView.Count
            : parsed.GetValue(_keysOnly) ? RangeView.Keys
            : parsed.GetValue(_valueOnly) ? RangeView.Values
            : RangeView.Pairs;

        public RangeRequest Read(ParseResult parsed)
        {
            var (key, end) = _keys.Read(parsed);
            return new RangeRequest
            {
                Key = key,
                RangeEnd = end,
                Limit = parsed.GetValue(_limit),
                Revision = parsed.GetValue(_rev),
                KeysOnly = parsed.GetValue(_keysOnly),
                CountOnly = parsed.GetValue(_countOnly),
                Serializable = parsed.GetValue(_serializable) || parsed.GetValue(_consistency) == "s",
                SortOrder = parsed.GetValue(_order) switch
                {
                    "ASCEND" => RangeRequest.Types.SortOrder.Ascend,
                    "DESCEND" => RangeRequest.Types.SortOrder.Descend,
                    _ => RangeRequest.Types.SortOrder.None,
                },
                SortTarget = parsed.GetValue(_sortBy) switch
                {
                    "VERSION" => RangeRequest.Types.SortTarget.Version,
                    "CREATE" => RangeRequest.Types.SortTarget.Create,
                    "MODIFY" => RangeRequest.Types.SortTarget.Mod,
                    "VALUE" => RangeRequest.Types.SortTarget.Value,
                    _ => RangeRequest.Types.SortTarget.Key,
                },
            };
        }

        private static Option<string> Choice(string name, string description, params string[] values)
        {
            var option = new Option<string>(name) { Description = description };
            option.AcceptOnlyFromAmong(values);
            return option;
        }
    }

    internal sealed class DelArguments
    {
        private readonly KeysArguments _keys = new("Delete");
        private readonly Option<bool> _prevKv = PrevKvOption("the deleted keys and values");

        public void AddTo(Command command)
        {
            _keys.AddTo(command);
            command.Add(_prevKv);
        }

        public DeleteRangeRequest Read(ParseResult parsed)
        {
            var (key, end) = _keys.Read(parsed);
            return new DeleteRangeRequest { Key = key, RangeEnd = end, PrevKv = parsed.GetValue(_prevKv) };
        }
    }

    private static ByteString Bytes(string text) => UnsafeByteOperations.UnsafeWrap(RawText.Encode(text));

    // Commands -----------------------------------------------------------------------------------------------------------

    public static Command Put(Terminal terminal)
    {
        var arguments = new PutArguments();
        var command = new Command("put", "Writes a value under a key.") { AnswerForm.Hex };
        arguments.AddTo(command);
        return Over<PutResponse>(command, terminal, "/v3/kv/put", parsed => (arguments.Read(parsed, StandardInput), terminal.Print));

        ByteString StandardInput() =>
            UnsafeByteOperations.UnsafeWrap(terminal.ReadInput("the value", "use put KEY \"\" for an empty value"));
    }

    public static Command Get(Terminal terminal)
    {
        var arguments = new GetArguments();
        var command = new Command("get", """
            Reads a key or a range of keys.

            Each key is printed as two lines: the key and its value.
            """) { AnswerForm.Hex };
        arguments.AddTo(command);
        return Over<RangeResponse>(command, terminal, "/v3/kv/range", parsed =>
        {
            var view = arguments.View(parsed);
            return (arguments.Read(parsed), response => terminal.Print(response, view));
        });
    }

    public static Command Del(Terminal terminal)
    {
        var arguments = new DelArguments();
        var command = new Command("del", "Deletes a key or a range of keys and prints the count.") { AnswerForm.Hex };
        arguments.AddTo(command);
        return Over<DeleteRangeResponse>(command, terminal, "/v3/kv/deleterange", parsed => (arguments.Read(parsed), terminal.Print));
    }

    public static Command Txn(Terminal terminal)
    {
        var command = new Command("txn", """
            Runs a transaction that it reads from standard input.

            The input has three parts, separated by blank lines: the comparisons, the
            operations to run if all comparisons succeed, and the operations to run
            otherwise. For example:

              mod("key1") > "0"

              put key1 "overwrote-key1"

              put key1 "created-key1"
              put key2 "some extra key"

            A comparison consists of the version, create, mod, value or lease of a key,
            an operator (=, !=, < or >) and a value in double quotes. An operation is
            put, get or del, with the arguments and options of that command.

            In double quotes, \n is a line break, \t a tab, \r a carriage return, \xHH
            the byte HH, and \", \' and \\ the escaped character. Text in single quotes
            is literal. A quoted string cannot span lines.
            """) { AnswerForm.Hex };
        return Over<TxnResponse>(command, terminal, "/v3/kv/txn", _ =>
        {
            var transaction = TxnSyntax.Read(RawText.Decode(terminal.ReadInput(
                "the transaction (comparisons, success operations and failure operations, separated by blank lines)",
                "see akkapaxos txn --help")));
            return (transaction.Request, response => terminal.Print(response, transaction.Views(response.Succeeded)));
        });
    }

    /// <summary>Gives a command its action: it posts a request to a gateway and prints the response.</summary>
    public static Command Over<T>(
        Command command, Terminal terminal, string path, Func<ParseResult, (IMessage Request, Action<T> Print)> read)
        where T : class, IMessage, new()
    {
        var endpointOptions = new EndpointOptions();
        var form = new AnswerForm();
        endpointOptions.AddTo(command);
        form.AddTo(command);
        command.SetAction(async (parsed, cancel) =>
        {
            using var endpoints = endpointOptions.Open(parsed);
            var (request, print) = read(parsed);
            var response = IsWrite(request) ? await endpoints.Write<T>(path, request, cancel)
                : request is RangeRequest range
                    ? (T)(IMessage)await RangePages.ReadAll(range, page => endpoints.Read<RangeResponse>(path, page, cancel))
                : await endpoints.Read<T>(path, request, cancel);
            terminal.WritesHex = parsed.GetValue(AnswerForm.Hex);
            if (!form.TryPrintJson(parsed, response, terminal.Text)) print(response);
            return 0;
        });
        return command;
    }

    private static bool IsWrite(IMessage request) => request switch
    {
        RangeRequest or LeaseTimeToLiveRequest
            or LeaseLeasesRequest or AuthStatusRequest or AuthUserListRequest or AuthRoleGetRequest or AuthRoleListRequest => false,
        AlarmRequest alarm => alarm.Action != AlarmRequest.Types.AlarmAction.Get,
        TxnRequest txn => KvRules.Writes(new RequestOp { RequestTxn = txn }),
        _ => true,
    };
}
