namespace CasPaxos.Acceptors;

public abstract partial record AcceptorReply
{
    public sealed partial record Promised
    {
        /// <summary>Deconstructs without <see cref="VersionFloor"/>.</summary>
        public void Deconstruct(out Ballot AcceptedBallot, out ReadOnlyMemory<byte> Value) =>
            (AcceptedBallot, Value, _) = this;
    }

    public sealed partial record Refused
    {
        /// <summary>
        /// Makes a refusal that does not tell what was accepted. The winner is an upper bound of that, so the proposer
        /// never concludes from it that an accept had no effect (rule 22).
        /// </summary>
        [Obsolete("Pass AcceptorState.AcceptedAtMost too.", DiagnosticId = "CASPAXOS001")]
        public Refused(Ballot Winner)
            : this(Winner, AcceptedBallot: Winner)
        {
        }

        /// <summary>Deconstructs without <see cref="AcceptedBallot"/>.</summary>
        public void Deconstruct(out Ballot Winner) => Winner = this.Winner;
    }

    public sealed partial record Report
    {
        /// <summary>Deconstructs without <see cref="VersionFloor"/>.</summary>
        public void Deconstruct(out Ballot AcceptedBallot, out ReadOnlyMemory<byte> Value) =>
            (AcceptedBallot, Value, _) = this;
    }
}
