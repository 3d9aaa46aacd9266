<!-- A pain.001 for the manual's example book, with only the elements that casbook needs. -->
<Document xmlns="urn:iso:std:iso:20022:tech:xsd:pain.001.001.09">
  <CstmrCdtTrfInitn>
    <GrpHdr><MsgId>JAN-25</MsgId><NbOfTxs>1</NbOfTxs><CtrlSum>1480.25</CtrlSum></GrpHdr>
    <PmtInf>
      <PmtInfId>STAFF</PmtInfId>
      <ReqdExctnDt><Dt>2025-01-31</Dt></ReqdExctnDt>
      <DbtrAcct><Id><Othr><Id>bank</Id></Othr></Id></DbtrAcct>
      <CdtTrfTxInf>
        <PmtId><EndToEndId>SAL-0001</EndToEndId></PmtId>
        <Amt><InstdAmt Ccy="EUR">1480.25</InstdAmt></Amt>
        <CdtrAcct><Id><Othr><Id>alice</Id></Othr></Id></CdtrAcct>
        <RmtInf><Ustrd>Salary for January</Ustrd></RmtInf>
      </CdtTrfTxInf>
    </PmtInf>
  </CstmrCdtTrfInitn>
</Document>
