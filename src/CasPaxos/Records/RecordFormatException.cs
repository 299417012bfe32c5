namespace CasPaxos.Records;

/// <summary>Thrown for bytes that are not a record which this version understands. No part of them is used.</summary>
internal sealed class RecordFormatException : FormatException
{
    /// <summary>Describes the problem.</summary>
    public RecordFormatException(string message)
        : base(message)
    {
    }
}
