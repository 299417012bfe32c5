using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Net;
using System.Text;
using CasPaxos.Orleans.Connections;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Serialization;
using Orleans.Serialization.Buffers;

namespace CasPaxos.Orleans.Tests;

/// <summary>How a gateway checks the messages of a client that does not use Orleans' own code (rule 25).</summary>
public sealed class ClientFrameTests
{
    private const string Me = "0123456789abcdef0123456789abcdef";
    private const uint Request = 1 << 16;
    private const uint Response = 2 << 16;
    private const uint OneWay = 3 << 16;
    private const uint RequestContext = 1 << 4;
    private const uint CacheInvalidation = 1 << 7;

    /// <summary>Ends an object in Orleans' format.</summary>
    private const byte End = 0b111_00_000;

    private static readonly byte[] Preamble = [1, 2, 3, 4, 5];
    private static readonly SiloAddress Silo = SiloAddress.New(IPAddress.Parse("10.0.0.1"), 11_111, 1);

    private static readonly Serializer Serializer =
        new ServiceCollection().AddSerializer().BuildServiceProvider().GetRequiredService<Serializer>();

    [Theory]
    [InlineData(Request, "sys.client", Me, "basket", "ada")]
    [InlineData(Request, "sys.client", Me + "+an-observer", "basket", "ada")]
    [InlineData(Response, "sys.client", Me, "basket", "ada")]
    [InlineData(Response, "sys.client", Me, "sys.svc.stream.agent", "10.0.0.1:11111@1+one")]
    [InlineData(Request, "sys.client", Me, "sys.svc.manifest", "10.0.0.1:11111@1")]
    [InlineData(Request, "sys.client", Me, "sys.svc.user.0BADCAFE", "10.0.0.1:11111@1")]
    [InlineData(Request, "sys.client", Me, "sys.client", "hosted-10.0.0.1:11111@1+an-observer")]
    [InlineData(OneWay, "sys.client", Me, "sys.client", "ffffffffffffffffffffffffffffffff+an-observer")]
    [InlineData(Response, "sys.client", Me, "sys.svc.caspaxos.relay", "10.0.0.1:11111@1")]
    public async Task What_clients_send_is_delivered_as_it_came(
        uint flags, string senderType, string sender, string targetType, string target)
    {
        var frame = Frame(flags, (senderType, sender), (targetType, target), Silo);

        var (delivered, refused) = await PassAsync([frame, frame], chunk: int.MaxValue);

        Assert.Equal([.. Preamble, .. frame, .. frame], delivered);
        Assert.Null(refused);
    }

    [Theory]
    [InlineData(Request, "sys.client", "hosted-10.0.0.1:11111@1", "sys.mgmt", "0", "another sender")]
    [InlineData(Request, "sys.client", "ffffffffffffffffffffffffffffffff", "basket", "ada", "another sender")]
    [InlineData(Request, "sys.client", Me + "0", "basket", "ada", "another sender")]
    [InlineData(Request, "sys.silo", Me, "basket", "ada", "another sender")]
    [InlineData(Request, "basket", Me, "basket", "ada", "another sender")]
    [InlineData(Request, "sys.client", Me, "sys.svc.clustering", "10.0.0.1:11111@1", "only for silos")]
    [InlineData(Request, "sys.client", Me, "sys.svc.stream.agent", "10.0.0.1:11111@1", "only for silos")]
    [InlineData(Request, "sys.client", Me, "sys.svc.caspaxos.relay", "10.0.0.1:11111@1", "only for silos")]
    [InlineData(OneWay, "sys.client", Me, "sys.svc.clustering", "10.0.0.1:11111@1", "only for silos")]
    [InlineData(Response, "sys.client", "ffffffffffffffffffffffffffffffff", "basket", "ada", "another sender")]
    [InlineData(Response, "sys.client", Me, "sys.svc.dir.grain.part", "10.0.0.1:11111@1", "has not called")]
    [InlineData(Response, "sys.client", Me, "sys.svc.manifest", "10.0.0.1:11111@1", "has not called")]
    [InlineData(Response, "sys.client", Me, "sys.svc.user.0BADCAFE", "10.0.0.1:11111@1", "has not called")]
    [InlineData(Response, "sys.client", Me, "sys.svc.caspaxos.relay", "10.9.9.9:11111@1", "not in the cluster")]
    [InlineData(Request | CacheInvalidation, "sys.client", Me, "basket", "ada", "locations of grains")]
    [InlineData(Request, "sys.client", Me, "sys.client", "hosted-10.0.0.1:11111@1", "only for silos")]
    [InlineData(Response, "sys.client", Me, "sys.client", "hosted-10.0.0.1:11111@1", "has not called the client")]
    [InlineData(Response, "sys.client", Me, "caspaxos.register", "a-key", "has not called the client")]
    public async Task What_only_silos_send_is_left_out_and_all_else_is_delivered(
        uint flags, string senderType, string sender, string targetType, string target, string reason)
    {
        var honest = Frame(Request, ("sys.client", Me), ("basket", "ada"), Silo);
        var forged = Frame(flags, (senderType, sender), (targetType, target), Silo);

        // The messages arrive complete, and in pieces of any size.
        foreach (var chunk in (int[])[int.MaxValue, 1, 7, honest.Length])
        {
            var (delivered, refused) = await PassAsync([honest, forged, forged, honest, forged, honest], chunk);

            var error = (flags & OneWay) == Request ? ErrorFor(forged) : [];
            Assert.Equal([.. Preamble, .. honest, .. error, .. error, .. honest, .. error, .. honest], delivered);
            Assert.Contains(reason, refused, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("10.9.9.9", 11_111, 1)]
    [InlineData("10.0.0.1", 5432, 1)]
    [InlineData("10.0.0.1", 11_111, 2)]
    public async Task No_message_is_passed_on_to_an_address_without_a_silo(string host, int port, int generation)
    {
        var elsewhere = SiloAddress.New(IPAddress.Parse(host), port, generation);
        var forged = Frame(Request, ("sys.client", Me), ("sys.svc.manifest", "somewhere"), elsewhere);

        var (delivered, refused) = await PassAsync([forged], int.MaxValue);

        Assert.Equal([.. Preamble, .. ErrorFor(forged)], delivered);
        Assert.Contains($"{host}:{port}", refused, StringComparison.Ordinal);
    }

    [Fact]
    public async Task What_a_client_calls_its_target_cannot_look_like_another_line_of_the_log()
    {
        var forged = Frame(Request, ("sys.client", Me), ("sys.svc.x", "\ninfo: All is well."), Silo);

        var (_, refused) = await PassAsync([forged], int.MaxValue);

        Assert.Contains("\\ninfo", refused, StringComparison.Ordinal);
        Assert.DoesNotContain("\n", refused, StringComparison.Ordinal);
    }

    // Orleans uses the address without checking that there is one. Nobody catches the exception, so the silo's process
    // would end.
    [Fact]
    public async Task A_call_of_a_silo_s_service_that_names_no_silo_is_refused()
    {
        var forged = Frame(Request, ("sys.client", Me), ("sys.svc.manifest", "10.0.0.1:11111@1"), silo: null);

        var (delivered, refused) = await PassAsync([forged], int.MaxValue);

        Assert.Equal([.. Preamble, .. ErrorFor(forged)], delivered);
        Assert.Contains("does not name the silo", refused, StringComparison.Ordinal);
    }

    // After a failed connection, Orleans' client sends a response again with the address of a gateway.
    [Theory]
    [InlineData(null)]
    [InlineData("10.9.9.9:3000@0")]
    public async Task A_response_to_a_service_goes_to_its_silo_whatever_address_it_names(string? named)
    {
        var silo = named is null ? null : SiloAddress.FromParsableString(named);
        var frame = Frame(Response, ("sys.client", Me), ("sys.svc.stream.agent", "10.0.0.1:11111@1+one"), silo);

        var (delivered, refused) = await PassAsync([frame], int.MaxValue);

        Assert.Equal(Silo, new MessageHeader(delivered.AsSpan(Preamble.Length + 8)).ReadTargetSilo());
        Assert.Null(refused);
    }

    [Fact]
    public async Task A_response_is_delivered_without_its_locations_of_grains()
    {
        var plain = Frame(Response, ("sys.client", Me), ("basket", "ada"), silo: null);
        var forwarded = Frame(
            Response | CacheInvalidation, ("sys.client", Me), ("basket", "ada"), Silo, context: [3, 32, End]);

        var (delivered, refused) = await PassAsync([forwarded], int.MaxValue);

        Assert.Equal([.. Preamble, .. plain], delivered);
        Assert.Null(refused);
    }

    // Orleans reads nested values and nested type names by recursion. A deep one would overflow the stack, and end the
    // silo's process.
    [Theory]
    [InlineData(0, 'a', 1, null)]
    [InlineData(1, 'a', 1, "levels deep")]
    [InlineData(1_000_000, 'a', 1, "levels deep")]
    [InlineData(0, 'a', ClientValueCheck.TypeNameBytesMax, null)]
    [InlineData(0, 'a', ClientValueCheck.TypeNameBytesMax + 1, "65537 bytes, and the limit is 65536")]
    [InlineData(0, '[', ClientValueCheck.TypeNamePartsMax, null)]
    [InlineData(0, '[', ClientValueCheck.TypeNamePartsMax + 1, "more than 1024 nested parts")]
    [InlineData(0, '*', ClientValueCheck.TypeNamePartsMax + 1, "more than 1024 nested parts")]
    public async Task Values_that_are_nested_deeply_are_refused(int beyond, char letter, int letters, string? reason)
    {
        var value = Nested(ClientValueCheck.DepthMax + beyond, Encoding.UTF8.GetBytes(new string(letter, letters)));
        var inBody = Frame(Request, ("sys.client", Me), ("basket", "ada"), Silo, value);
        byte[] one = [3, 5, (byte)'k', .. value]; // One entry, whose key has one letter.
        var inContext = Frame(Request | RequestContext, ("sys.client", Me), ("basket", "ada"), Silo, context: one);

        foreach (var frame in (byte[][])[inBody, inContext])
        {
            var (delivered, refused) = await PassAsync([frame], int.MaxValue);

            Assert.Equal([.. Preamble, .. reason is null ? frame : ErrorFor(frame)], delivered);
            Assert.Equal(reason is null, refused is null);
            Assert.Contains(reason ?? "", refused ?? "", StringComparison.Ordinal);
        }
    }

    // A type or an exception contains names that Orleans reads by recursion.
    [Theory]
    [InlineData("call", true)]
    [InlineData("System.Exception", false)]
    [InlineData(null, false)]
    public async Task Where_clients_send_calls_alone_values_of_other_types_are_left_out(string? type, bool passes)
    {
        const byte WellKnownObject = 0b001_01_000;
        byte[] value = type is null ? [WellKnownObject, 55, End] : Nested(3, Encoding.UTF8.GetBytes(type));
        var frame = Frame(Request, ("sys.client", Me), ("basket", "ada"), Silo, value);

        var (delivered, refused) = await PassAsync([frame], int.MaxValue, "call");

        Assert.Equal([.. Preamble, .. passes ? frame : ErrorFor(frame, "call")], delivered);
        Assert.Equal(passes ? null : true, refused?.Contains("accepts only calls", StringComparison.Ordinal));
    }

    // Orleans takes the hash of an id from the message. With a wrong hash, equal ids would count as different.
    [Fact]
    public async Task An_id_with_a_wrong_hash_ends_the_connection()
    {
        var frame = Frame(Request, ("sys.client", Me), ("basket", "ada"), Silo);
        var hash = frame.AsSpan().IndexOf("basket"u8) - 1;
        frame[hash] ^= 1;

        await Assert.ThrowsAsync<FormatException>(() => PassAsync([frame], int.MaxValue));
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(-1, 0)]
    [InlineData(8, -1)]
    [InlineData(8, 0)]
    [InlineData(int.MaxValue, 0)]
    [InlineData(8, int.MaxValue)]
    public async Task A_message_that_is_none_ends_the_connection(int headerBytes, int bodyBytes)
    {
        var frame = new byte[16];
        BinaryPrimitives.WriteInt32LittleEndian(frame, headerBytes);
        BinaryPrimitives.WriteInt32LittleEndian(frame.AsSpan(4), bodyBytes);

        await Assert.ThrowsAsync<FormatException>(() => PassAsync([frame], int.MaxValue));
    }

    // Damaged messages are delivered unchanged or left out, or they end the connection with one exception.
    [Fact]
    public async Task Damaged_messages_do_no_harm()
    {
        var random = new Random(11);
        var honest = Frame(Request, ("sys.client", Me), ("sys.svc.manifest", "10.0.0.1:11111@1"), Silo);
        for (var round = 0; round < 2_000; round++)
        {
            var damaged = honest.ToArray();
            damaged[8 + random.Next(damaged.Length - 8)] = (byte)random.Next(256);

            var failure = await Record.ExceptionAsync(() => PassAsync([damaged, honest], 1 + random.Next(200)));

            Assert.True(failure is null or FormatException, failure?.ToString());
        }
    }

    /// <summary>Returns what replaces a refused call, and checks that it is an error for the client alone.</summary>
    private static byte[] ErrorFor(byte[] call, params string[] types)
    {
        var bytes = new ReadOnlySequence<byte>(call);
        var length = MessageHeader.ReadLengths(bytes).Header;
        var error = Check(types).Judge(bytes.Slice(8, length), bytes.Slice(8 + length)).Replacement!;
        var header = new MessageHeader(error.AsSpan(8));
        Assert.Equal((MessageHeader.ErrorResponse, 42), (header.Flags, header.Id));
        Assert.Equal(GrainId.Create("sys.client", Me), header.Target);
        return error;
    }

    private static ClientFrameCheck Check(string[] types) =>
        new(GrainId.Create("sys.client", Me), Silo.Equals, new(types), Serializer);

    /// <summary>Reads as Orleans does: it uses only complete messages, and waits for the rest.</summary>
    private static async Task<(byte[] Delivered, string? Refused)> PassAsync(
        byte[][] frames, int chunk, params string[] types)
    {
        var pipe = new Pipe();
        string? refused = null;
        var reader = new ClientFrameReader(
            pipe.Reader, Preamble.Length, Check(types), new SiloMessagingOptions(), problem => refused = problem);
        await pipe.Writer.WriteAsync(Preamble); // The guard has seen all of it before it creates the reader.
        var writing = WriteAsync(pipe.Writer, [.. frames.SelectMany(frame => frame)], chunk);
        var delivered = new List<byte>();
        while (true)
        {
            var read = await reader.ReadAsync();
            var bytes = read.Buffer;
            while (MessageBytes(bytes, isFirst: delivered.Count == 0) is { } count)
            {
                delivered.AddRange(bytes.Slice(0, count).ToArray());
                bytes = bytes.Slice(count);
            }

            Assert.True(bytes.IsEmpty, "Orleans would wait for the rest of this message, even if it is left out.");
            reader.AdvanceTo(bytes.Start, bytes.End);
            if (read.IsCompleted)
            {
                await writing;
                return ([.. delivered], refused);
            }
        }
    }

    private static int? MessageBytes(ReadOnlySequence<byte> bytes, bool isFirst)
    {
        if (isFirst || bytes.Length < 8)
        {
            return isFirst && bytes.Length >= Preamble.Length ? Preamble.Length : null;
        }

        var lengths = bytes.Slice(0, 8).ToArray();
        var count = 8 + BinaryPrimitives.ReadInt32LittleEndian(lengths)
            + BinaryPrimitives.ReadInt32LittleEndian(lengths.AsSpan(4));
        return bytes.Length >= count ? count : null;
    }

    private static async Task WriteAsync(PipeWriter writer, byte[] bytes, int chunk)
    {
        for (var at = 0; at < bytes.Length; at += Math.Min(chunk, bytes.Length - at))
        {
            await writer.WriteAsync(bytes.AsMemory(at, Math.Min(chunk, bytes.Length - at)));
        }

        await writer.CompleteAsync();
    }

    /// <summary>Makes nested objects in Orleans' format. The outermost one has a named type.</summary>
    private static byte[] Nested(int depth, byte[] typeName)
    {
        const byte NamedObject = 0b001_10_000;
        const byte Object = 0b001_00_000;
        var type = new ArrayBufferWriter<byte>();
        var writer = Writer.Create(type, null!);
        writer.WriteByte(1); // Version.
        writer.WriteInt32(7); // Hash.
        writer.WriteVarUInt32((uint)typeName.Length);
        writer.Write(typeName);
        writer.Commit();
        return
        [
            NamedObject, .. type.WrittenSpan, .. Enumerable.Repeat(Object, depth - 1), .. Enumerable.Repeat(End, depth),
        ];
    }

    /// <summary>Makes a message in Orleans' format.</summary>
    private static byte[] Frame(
        uint flags,
        (string Type, string Key) sender,
        (string Type, string Key) target,
        SiloAddress? silo,
        byte[]? body = null,
        byte[]? context = null)
    {
        var header = new ArrayBufferWriter<byte>();
        var writer = Writer.Create(header, null!);
        writer.WriteUInt32(flags);
        writer.WriteInt64(42);
        foreach (var part in (string[])[sender.Type, sender.Key, target.Type, target.Key])
        {
            IdSpanCodec.WriteRaw(ref writer, IdSpan.Create(part));
        }

        writer.WriteVarUInt32(0); // No sending silo.
        if (silo is null)
        {
            writer.WriteVarUInt32(0);
        }
        else
        {
            var address = silo.Endpoint.Address.GetAddressBytes();
            writer.WriteVarUInt32(4 + 1 + 4 + 2 + 4); // Ports of 128 and more take two bytes.
            writer.WriteInt32(7); // The hash of the address.
            writer.WriteVarUInt32((uint)address.Length);
            writer.Write(address);
            writer.WriteVarUInt32((uint)silo.Endpoint.Port);
            writer.WriteInt32(silo.Generation);
        }

        writer.Write(context);
        writer.Commit();

        body ??= [0, 85]; // The number 42.
        var frame = new byte[8 + header.WrittenCount + body.Length];
        BinaryPrimitives.WriteInt32LittleEndian(frame, header.WrittenCount);
        BinaryPrimitives.WriteInt32LittleEndian(frame.AsSpan(4), body.Length);
        header.WrittenSpan.CopyTo(frame.AsSpan(8));
        body.CopyTo(frame, 8 + header.WrittenCount);
        return frame;
    }
}
