using System.Text.Json.Serialization;

namespace CasPaxos.Changes;

public abstract partial record ChangeResult
{
    public sealed partial record Delete
    {
        /// <summary>Makes the result.</summary>
        public Delete()
        {
        }

        /// <summary>Makes the result with a time, which is not stored.</summary>
        [Obsolete("Omit At: a tombstone stores no time.", DiagnosticId = "CASPAXOS001")]
        public Delete(long At) => this.At = At;

        /// <summary>Not used: the age of a tombstone counts from when the erasing process first sees it.</summary>
        [Obsolete("A tombstone stores no time.", DiagnosticId = "CASPAXOS001")]
        [JsonIgnore]
        public long At { get; init; }

        /// <summary>Deconstructs with <see cref="At"/>.</summary>
        [Obsolete("Omit At: a tombstone stores no time.", DiagnosticId = "CASPAXOS001")]
        public void Deconstruct(out long At) => At = this.At;
    }
}
